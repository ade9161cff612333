// `node hack/dev/console-picture.ts [MINUTES]` takes the manual's pictures of the console. It first sends requests for some
// minutes, so that the charts have a history, and makes a harmless and a wrong change in that time.

import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { launchChromium, openConsole } from '#test/support/clients/console-browser.ts';
import { startConsoleShop } from '#test/support/fixtures/console-shop.ts';

const folder = path.join(import.meta.dirname, '../../docs/operations');
const minutes = Number(process.argv[2] ?? 6);
await using shop = await startConsoleShop();
await using browser = await launchChromium();
await using opened = await openConsole(browser, shop.files);
const { page, gateway } = opened;
const save = (text: string) => writeFile(path.join(gateway.dir, 'shop.yaml'), text);
const withNewHealth = (text: string): string => text.replace('"ok"', '"healthy"');
await page.getByRole('button', { name: 'Pause' }).click();
for (let second = 0; second < minutes * 60; second++) {
  if (second === minutes * 20) await save(withNewHealth(shop.files['shop.yaml'] ?? ''));
  if (second === minutes * 60 - 55) await save(withNewHealth(shop.wrongEdit));
  const visits = Math.round(2.5 + Math.sin(second / 25) + Math.random());
  for (let visit = 0; visit < visits; visit++) await Promise.all([shop.visit(), setTimeout(1000 / visits)]);
}
await page.setViewportSize({ width: 1366, height: 860 });
await page.mouse.move(0, 0);
await page.reload();
for (const text of ['Percentiles', 'Cause:', 'See the change']) await page.getByText(text).first().waitFor();
await setTimeout(500);
await page.screenshot({ path: path.join(folder, 'console.png') });

await page.getByRole('navigation').getByRole('link', { name: 'Why' }).click();
await page.getByLabel('URL').fill(`shop.example:${shop.port}/search?q=tea`);
await page.getByRole('button', { name: 'Explain' }).click();
await page.getByText('Takes it').first().waitFor();
await page.setViewportSize({ width: 1366, height: 780 });
await page.mouse.move(0, 0);
await setTimeout(500);
await page.screenshot({ path: path.join(folder, 'console-why.png') });
