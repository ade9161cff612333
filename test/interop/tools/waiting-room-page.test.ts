// The page of a WaitingRoom in a real Chromium, at the width of a phone.

import { expect, it } from 'vitest';
import { accessibilityFaults, launchChromium } from '#test/support/clients/console-browser.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';

it('shows the position, is accessible, and leads to the shop without scripts', async () => {
  await using valkey = await startValkey();
  const port = await reservePort();
  const sale = (admitPerMinute: number) =>
    manifest(
      server('shop', port, [route('/', 'shop')]),
      pipeline('shop', [
        { name: 'room', kind: 'WaitingRoom', admitPerMinute, store: { redis: { address: valkey.address } } },
        { name: 'shop', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'Welcome' }] },
      ]),
    );
  await using world = await startWorld({ manifests: { 'sale.yaml': sale(1) } });
  await using browser = await launchChromium();
  const visit = async (javaScriptEnabled: boolean, text: string) => {
    const page = await browser.newPage({ viewport: { width: 320, height: 640 }, javaScriptEnabled });
    await page.goto(`http://127.0.0.1:${port}/`);
    await page.getByText(text).waitFor();
    return page;
  };
  await visit(false, 'Welcome');
  const second = await visit(false, 'Your position is 1.');
  const third = await visit(true, 'Your position is 2.');
  expect(await accessibilityFaults(third)).toEqual([]);
  expect(await third.evaluate('document.documentElement.scrollWidth')).toBe(320);

  await world.write('sale.yaml', sale(600));
  await second.getByText('Welcome').waitFor({ timeout: 60_000 });
});
