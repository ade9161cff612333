// Chromium follows a wrong change from the start page to its verdict.

import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { launchChromium, openConsole } from '#test/support/clients/console-browser.ts';
import { startConsoleShop } from '#test/support/fixtures/console-shop.ts';
import { inspect, openTab, shows } from './console-steps.ts';

test('a wrong change is a problem, a mark on the charts, an entry of the list, and on the page of its object', async () => {
  await using browser = await launchChromium();
  await using shop = await startConsoleShop();
  await using opened = await openConsole(browser, shop.files);
  const { page, gateway } = opened;
  await vi.waitUntil(async () => (await shop.ask('/health')) === 200, { timeout: 30_000 });
  // A verdict compares the requests after a change with those before it.
  const start = performance.now();
  await vi.waitUntil(() => shop.visit().then(() => performance.now() - start > 15_000), {
    timeout: 60_000,
    interval: 200,
  });
  await writeFile(path.join(gateway.dir, 'shop.yaml'), shop.wrongEdit.replace('Back soon.', 'Back later.'));
  await expect
    .poll(() => shop.visit().then(() => page.locator('.problems').innerText()), { timeout: 60_000, interval: 200 })
    .toMatch(/^change\s+Since Pipeline default\/storefront changed/);
  const marks = page.getByRole('link', { name: /^[\d:]+ Pipeline default\/\w+ changed \(\+1\)/ });
  await expect.poll(() => marks.count()).toBe(2);
  await inspect(page, 'change-traffic', ['dark', 'light']);

  await marks.first().press('Enter');
  await shows(page, /bad[^]*default\/storefront\s+changed\s+probable cause\s+spec\.filters[^]*Hosts: shop\.example/);
  expect(await page.getByText('probable cause').count()).toBe(1);
  expect(await page.getByRole('navigation').innerText()).toMatch(/Changes\s+1/);
  await inspect(page, 'change-list', ['dark', 'light']);
  await page.getByRole('link', { name: 'Pipeline default/storefront' }).click();
  await shows(page, /Recent changes[^]*bad/);
  await inspect(page, 'change-object');

  await openTab(page, 'Traffic');
  await page.getByRole('searchbox').fill('products');
  await expect.poll(() => page.locator('.graph').innerText()).toMatch(/^(?![^]*checkout)[^]*catalog/);
  expect(opened.faults).toEqual([]);
}, 300_000);
