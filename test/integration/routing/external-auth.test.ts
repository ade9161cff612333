// The ExternalAuth filter of an HTTPRoute, together with a rewrite and a cache.

import type { IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, proxying } from '#test/support/fixtures/manifests.ts';
import { gatewayObject, gatewayWith } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

it('asks the server as GEP-1494 describes, also before a cached response', async () => {
  const asked: IncomingMessage[] = [];
  using server = await serveLocally((request, response) => {
    asked.push(request);
    response
      .writeHead(Number(request.headers.authorization ?? 401), { 'X-User': 'ann', 'Content-Type': 'text/x-auth' })
      .end('verdict');
  });
  let served = 0;
  using app = await serveLocally(({ url, headers }, response) =>
    response.end(JSON.stringify([++served, url, headers['x-user'], headers['content-type']])),
  );
  const port = await reservePort();
  const rule = (path: string, externalAuth: object) => ({
    matches: [{ path: { value: path } }],
    filters: [
      {
        type: 'ExternalAuth',
        externalAuth: { protocol: 'HTTP', backendRef: { name: 'auth', port: 80 }, ...externalAuth },
      },
      { type: 'URLRewrite', urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/new' } } },
    ],
    backendRefs: [{ group: 'easegress.megaease.com', kind: 'Pipeline', name: 'app' }],
  });
  const rules = [
    rule('/old', { http: { path: '/check', allowedHeaders: ['X-Tenant'] } }),
    rule('/grpc', { protocol: 'GRPC' }),
    rule('/lost', { backendRef: { name: 'missing', port: 80 } }),
  ];
  const objects = manifest(
    gatewayWith([{ name: 'http', port, protocol: 'HTTP' }]),
    gatewayObject('HTTPRoute', { name: 'shop' }, { parentRefs: [{ name: 'edge' }], rules }),
    proxying('app', app.port, {
      memoryCache: { expiration: '1m', maxEntryBytes: 1000, codes: [200], methods: ['GET'] },
    }),
    ...service('auth', server.port),
  );
  await using world = await startWorld({ manifests: { 'all.yaml': objects } });
  const visit = (path: string, ...fields: string[]) => world.ask(port, get(path, 'shop.test', ...fields));

  const admitted = await visit('/old/a?b', 'Authorization: 200', 'X-User: root', 'X-Tenant: t', 'Cookie: c=1');
  expect(JSON.parse(admitted.body)).toEqual([1, '/new/a?b', 'ann', null]);
  const { url, headers } = asked[0] ?? {};
  expect([url, headers?.host, headers?.['x-tenant'], headers?.cookie]).toEqual([
    '/check/old/a?b',
    'shop.test',
    't',
    undefined,
  ]);
  expect(await visit('/old/a?b')).toMatchObject({ status: 401, body: 'verdict' });
  const others = [
    visit('/old/a?b', 'Authorization: 202'),
    visit('/grpc', 'Authorization: 200'),
    visit('/lost', 'Authorization: 200'),
  ];
  expect([served, ...(await Promise.all(others)).map(({ status }) => status)]).toEqual([1, 503, 500, 500]);
});
