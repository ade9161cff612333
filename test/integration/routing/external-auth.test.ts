// The ExternalAuth filter of an HTTPRoute, together with a rewrite and a cache.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:http2';
import { buffer, text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { encodeField, grpcMessage, lastField } from '#proxy/common/primitives/protobuf.ts';
import { get, post } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, proxying } from '#test/support/fixtures/manifests.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { gatewayObject, gatewayWith } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

it('asks the server as GEP-1494 describes, also before a cached response', async () => {
  const asked: IncomingMessage[] = [];
  const bodies: string[] = [];
  let dropsConnection = false;
  const grpcServer = createServer((request, response) => {
    if (dropsConnection) {
      dropsConnection = false;
      request.stream.session?.destroy();
      return;
    }
    void buffer(request).then((body) => {
      bodies.push([1, 4, 2, 11].reduce(lastField, body.subarray(5)).toString());
      const user = encodeField(2, encodeField(1, encodeField(1, 'x-user'), encodeField(2, 'ann')));
      response.writeHead(200, { 'content-type': 'application/grpc' }).addTrailers({ 'grpc-status': '0' });
      response.end(grpcMessage(encodeField(3, user)));
    });
  });
  const grpcPort = await reservePort();
  await once(grpcServer.listen(grpcPort, '127.0.0.1'), 'listening');
  await using _ = grpcServer;
  using server = await serveLocally((request, response) => {
    void text(request).then((body) => {
      asked.push(request);
      bodies.push(body);
      response
        .writeHead(Number(request.headers.authorization ?? 401), { 'X-User': 'ann', 'Content-Type': 'text/x-auth' })
        .end('verdict');
    });
  });
  let served = 0;
  using app = await serveLocally((request, response) => {
    void text(request).then((body) => {
      const { url, headers } = request;
      const user = headers['x_user'] ?? headers['x-user'];
      response.end(JSON.stringify([++served, url, user, headers['content-type'], body]));
    });
  });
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
    rule('/body', { forwardBody: { maxSize: 5 } }),
    rule('/grpc', { protocol: 'GRPC', backendRef: { name: 'grpc', port: 80 }, forwardBody: { maxSize: 5 } }),
    rule('/not-grpc', { protocol: 'GRPC' }),
    rule('/lost', { backendRef: { name: 'missing', port: 80 } }),
  ];
  const objects = manifest(
    gatewayWith([{ name: 'http', port, protocol: 'HTTP' }]),
    gatewayObject('HTTPRoute', { name: 'shop' }, { parentRefs: [{ name: 'edge' }], rules }),
    proxying('app', app.port, {
      memoryCache: { expiration: '1m', maxEntryBytes: 1000, codes: [200], methods: ['GET'] },
    }),
    ...service('auth', server.port),
    ...service('grpc', grpcPort),
  );
  await using world = await startWorld({ manifests: { 'all.yaml': objects } });
  const visit = (path: string, ...fields: string[]) => world.ask(port, get(path, 'shop.test', ...fields));

  const admitted = await visit('/old/a?b', 'Authorization: 200', 'X-User: root', 'X-Tenant: t', 'Cookie: c=1');
  expect(JSON.parse(admitted.body)).toEqual([1, '/new/a?b', 'ann', null, '']);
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
    visit('/not-grpc', 'Authorization: 200'),
    visit('/lost', 'Authorization: 200'),
  ];
  expect([served, ...(await Promise.all(others)).map(({ status }) => status)]).toEqual([1, 503, 503, 500]);

  const upload = (path: string, body: string) =>
    world.ask(port, post(path, body, 'Authorization: 200', 'X_User: root'));
  for (const path of ['/body', '/grpc']) {
    expect(JSON.parse((await upload(path, 'hello')).body).slice(1)).toEqual(['/new', 'ann', null, 'hello']);
    expect((await upload(path, 'hello!')).status).toBe(413);
  }
  expect(bodies.filter((body) => body !== '')).toEqual(['hello', 'hello']);

  // The server closes an idle connection at the moment in which the gateway uses it.
  dropsConnection = true;
  expect([(await upload('/grpc', 'a')).status, dropsConnection]).toEqual([200, false]);

  // The CRDs of the cluster are upgraded.
  const version = rawObject('GatewayApiVersion', 'httproutes', { version: 'v1.7.1' }, { namespace: '' });
  world.control.store.apply([{ type: 'upsert', object: version }]);
  await world.applied();
  const stripped = await world.ask(port, post('/body', 'a', 'Authorization: 200', 'X-User: root'));
  expect(JSON.parse(stripped.body).slice(1)).toEqual(['/new', null, null, 'a']);
});
