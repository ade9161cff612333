// A route's timeout includes its login, so the wait for a session's refresh must leave time for the backend.

import { expect, it, vi } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline } from '#test/support/fixtures/manifests.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

it("serves a valid session within the route's timeout while the provider hangs", async () => {
  await using login = await LoginServer.start();
  login.issuesRefreshTokens = true;
  using app = await serveLocally((_, response) => response.end());
  const [port, name] = [await reservePort(), 'web'];
  const rule = {
    filters: [{ type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind: 'Pipeline', name } }],
    backendRefs: [{ name, port: 80 }],
    timeouts: { request: '3s' },
  };
  const objects = manifest(
    gatewayObject(
      'Gateway',
      { name },
      { gatewayClassName: 'easegress', listeners: [{ name, protocol: 'HTTP', port }] },
    ),
    gatewayObject('HTTPRoute', { name }, { parentRefs: [{ name }], rules: [rule] }),
    pipeline(name, [{ name: 'login', kind: 'OIDCAdaptor', ...specFor(login) }]),
    ...service(name, app.port),
  );
  await using world = await startWorld({ via: 'in-process', threads: 0, manifests: { 'all.yaml': objects } });
  const ask = (target: string, ...fields: string[]) => world.ask(port, get(target, 'shop.test', ...fields));
  const session = await logInAtGateway(login, ask);

  login.deviations.set('/token', () => new Promise(() => {}));
  login.asked.length = 0;
  // The provider's tokens last ten minutes, and are refreshed in their last 30 s.
  using _clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 9.7 * 60_000);
  expect([(await ask('/', session)).status, login.asked]).toEqual([200, ['/token']]);
});
