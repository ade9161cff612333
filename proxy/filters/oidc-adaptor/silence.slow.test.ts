import { expect, it } from 'vitest';
import { locationOf, LoginBrowser } from '#test/support/clients/login-browser.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

it('gives up after a few seconds on a provider that goes silent during a login', async () => {
  await using login = await LoginServer.start();
  const browser = await LoginBrowser.open(login);
  const answer = await login.logIn(locationOf(await browser.ask('/')));
  login.fallSilent();
  const run = browser.get(answer);
  await expect.poll(() => browser.warnings, { timeout: 20_000 }).toHaveLength(1);
  expect((await run).response?.status).toBe(503);
}, 30_000);
