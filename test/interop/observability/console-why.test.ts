// In Chromium: from a request's ID to the reason for its result.

import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { launchChromium, openConsole } from '#test/support/clients/console-browser.ts';
import { manifest, mock, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { reservePort } from '#test/support/ports.ts';
import { inspect, openTab, shows } from './console-steps.ts';

let browser: Browser;
beforeAll(async () => void (browser = await launchChromium()));
afterAll(() => browser.close());

test('a past request is found by its ID, and its explanation follows edits', async () => {
  const port = await reservePort();
  const site = (clientMaxBodySize: number) =>
    manifest(server('site', port, [route('/upload', 'app')], { clientMaxBodySize }), mock('app', 'stored'));
  await using opened = await openConsole(browser, { 'site.yaml': site(10) });
  const { page, gateway } = opened;
  const upload = () => fetch(`http://127.0.0.1:${port}/upload`, { method: 'POST', body: 'x'.repeat(100) });
  await expect.poll(async () => (await upload()).status).toBe(413);
  await fetch(`http://127.0.0.1:${port}/gone`);
  await openTab(page, 'Failures');
  const id = await page
    .locator('tr', { has: page.getByRole('button', { name: '/upload' }) })
    .first()
    .locator('div.mono')
    .innerText();
  expect(id).toMatch(/^[\w-]{16,}$/);
  for (const tab of ['Failures', 'Requests']) {
    await openTab(page, tab);
    await page.getByRole('searchbox').fill(id);
    await shows(page, new RegExp(`^(?![^]*/gone)[^]*/upload\\s+${id}`));
    await inspect(page, `id-${tab}`);
  }

  await page.getByRole('button', { name: '/upload' }).click();
  await page.getByRole('link', { name: 'Explain this request' }).click();
  await shows(page, /413[^]*site\.yaml:\d+[^]*route: refuses/i);
  await inspect(page, 'id-why');
  await writeFile(path.join(gateway.dir, 'site.yaml'), site(1000));
  await shows(page, /^(?![^]*(?:413|refuses))[^]*Takes it/i);
  await page.route('**/api/explain', (asked) => asked.abort());
  await shows(page, /may be out of date[^]*Takes it/);
  expect(opened.faults).toEqual([]);
});

test('a host without a scheme shows the redirect of plain HTTP, with its target', async () => {
  const { certificate, key } = testAuthority('console').server('shop.test');
  const on = (backend: string) => ({ rules: [{ host: 'shop.test', paths: [route('/', backend)] }] });
  const redirector = {
    name: 'move',
    kind: 'Redirector',
    match: '^/',
    replacement: 'https://shop.test/',
    statusCode: 308,
  };
  const tls = { https: true, certBase64: btoa(certificate), keyBase64: btoa(key) };
  const site = manifest(
    server('plain', await reservePort(), [], on('redirect')),
    server('secure', await reservePort(), [], { ...on('app'), ...tls }),
    pipeline('redirect', [redirector]),
    pipeline('app', [{ name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: 'http://127.0.0.1:9' }] }] }]),
  );
  await using opened = await openConsole(browser, { 'site.yaml': site });
  await opened.page.goto(new URL('/#/why?url=shop.test/cart', opened.link).href);
  await expect
    .poll(() => opened.page.locator('.verdict').innerText())
    .toMatch(/Over plain HTTP: .*308.*https:\/\/shop\.test\/cart/);
});

test('signing in with a link returns to the view that was asked for', async () => {
  await using opened = await openConsole(browser, {});
  const { page, link } = opened;
  const token = await page.evaluate<string>(`localStorage.getItem('easegress-token')`);
  await using stranger = await browser.newPage();
  // The gateway's only link has been used, so this stands in for a new one.
  await stranger.route('**/api/session', (asked) =>
    asked.request().method() === 'POST' ? asked.fulfill({ json: { token } }) : asked.continue(),
  );
  await stranger.goto(new URL('/#/proxies', link).href);
  await shows(stranger, 'Open the link');
  await expect.poll(() => stranger.evaluate('localStorage.length')).toBe(1);
  await stranger.goto(link);
  await shows(stranger, 'The proxies that serve traffic');
});
