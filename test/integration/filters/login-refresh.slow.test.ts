import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';

it('refreshes a session once for all threads, and for the next version of the filter', async () => {
  const port = await reservePort();
  await using login = await LoginServer.start();
  login.issuesRefreshTokens = true;
  login.deviations.set('/token', async (ctx, next) => {
    await next();
    Object.assign(ctx.body as object, { expires_in: 2 });
  });
  const site = (more = {}): string => {
    const filters = [
      { name: 'login', kind: 'OIDCAdaptor', ...specFor(login), ...more },
      { name: 'page', kind: 'Mock', rules: [{ match: {}, code: 200 }] },
    ];
    return manifest(server('web', port, [route('/', 'page')]), pipeline('page', filters));
  };
  await using world = await startWorld({ via: 'in-process', threads: 2, manifests: { 'all.yaml': site() } });
  const ask = (target: string, ...fields: string[]) => world.ask(port, get(target, 'shop.test', ...fields));
  // Each request has its own connection, so both threads get some.
  const statuses = async (...fields: string[]) =>
    new Set(await Promise.all(Array.from({ length: 24 }, async () => (await ask('/', ...fields)).status)));
  // Each thread responds with 503 until it has discovered the provider.
  await expect.poll(() => statuses(), { timeout: 30_000 }).toEqual(new Set([302]));
  const session = await logInAtGateway(login, ask);
  login.deviations.clear();
  login.asked.length = 0;
  await sleep(2000);

  expect(await statuses(session)).toEqual(new Set([200]));
  await world.write('all.yaml', site({ logoutPath: '/logout' }));
  expect(await statuses(session)).toEqual(new Set([200]));
  expect(login.asked.filter((path) => path === '/token')).toHaveLength(1);
});
