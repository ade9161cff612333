// The rewritten path in the access log, together with other features. commands/explain-paths.test.ts has the kinds of rewrites.

import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { EchoClient, EchoServer } from '#test/support/servers/grpc-echo.ts';

const parts = new AsyncDisposableStack();
const ports = { gateway: 0, http: 0, grpc: 0 };
const received: string[] = [];
let world: World;

const backend = createServer(({ url = '' }, response) => {
  received.push(url);
  if (url.endsWith('/held')) backend.emit('held', response);
  else response.setHeader('Cache-Control', 'max-age=600').end('{}');
});

function objects(addPrefix: string): string {
  const adapt = { name: 'adapt', kind: 'RequestAdaptor', path: { addPrefix } };
  const template = 'path: { addPrefix: /{{ "secret" }} }';
  const servers = [{ url: `http://127.0.0.1:${ports.http}` }];
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ servers }] };
  const login = { name: 'login', kind: 'Validator', basicAuth: { users: `ann:{SHA}${hash('sha1', 'pw', 'base64')}` } };
  const branchOf = (namespace: string) => ['print', 'adapt', 'proxy'].map((filter) => ({ filter, namespace }));
  const step = { filter: 'proxy', namespace: 'a', request: { path: '/secret' } };
  return manifest(
    server('web', ports.gateway, [
      ...['plain', 'cache', 'login', 'template', 'parallel', 'step'].map((name) =>
        route(`/${name}/`, name, { rewriteTarget: '/new/' }),
      ),
      route('/old.Echo/', 'grpc', { rewriteTarget: '/test.Echo/' }),
    ]),
    pipeline('plain', [adapt, proxy]),
    pipeline('cache', [adapt, { ...proxy, pools: [{ servers, memoryCache: {} }] }]),
    pipeline('login', [login, adapt, proxy]),
    pipeline('template', [{ ...adapt, template }, proxy]),
    pipeline('parallel', [{ name: 'print', kind: 'RequestAdaptor', template }, adapt, proxy], {
      flow: [{ parallel: { branches: [branchOf('a'), branchOf('b')] } }],
    }),
    pipeline('step', [proxy], { flow: [step] }),
    pipeline('grpc', [
      { name: 'proxy', kind: 'GRPCProxy', pools: [{ servers: [{ url: `127.0.0.1:${ports.grpc}` }] }] },
    ]),
  );
}

const loggedFor = async (path: string) => (await world.logged(path))['easegress.rewritten_path'];

beforeAll(async () => {
  ports.gateway = await reservePort();
  ports.http = await listen(parts.use(backend));
  ports.grpc = parts.use(await EchoServer.start('echo')).port;
  world = parts.use(await startWorld({ manifests: { 'web.yaml': objects('/v1') } }));
});

afterAll(() => parts.disposeAsync());

it.each([
  { path: '/login/a', sent: '/v1/new/a?key=secret', logged: '/v1/new/a' },
  { path: '/template/a', sent: '/secret/new/a?key=secret', logged: '/new/a' },
  { path: '/parallel/a', sent: '/v1/secret/new/a?key=secret', logged: '/new/a' },
  { path: '/step/a', sent: '/secret', logged: '/new/a' },
])('logs only the literal rewrites of $path', async ({ path, sent, logged }) => {
  await ask(ports.gateway, get(`${path}?key=secret`, 'a.test', `Authorization: Basic ${btoa('ann:pw')}`));
  expect([received.at(-1), await loggedFor(path)]).toEqual([sent, logged]);
});

it('logs no rewrite that a refused request has not reached', async () => {
  const { status } = await world.get(ports.gateway, '/login/refused');
  expect([status, await loggedFor('/login/refused')]).toEqual([401, '/new/refused']);
});

it('logs the same path for a miss and a hit of the cache', async () => {
  for (let count = 0; count < 2; count++) await world.get(ports.gateway, '/cache/page?key=secret');
  expect(received.filter((url) => url.includes('/page'))).toHaveLength(1);
  const logged = () => readFileSync(world.accessLog(0), 'utf8').match(/"easegress.rewritten_path":"\/v1\/new\/page"/g);
  await expect.poll(() => logged()?.length).toBe(2);
});

it('logs the method that a gRPC server gets', async () => {
  const client = EchoClient.open(ports.gateway);
  onTestFinished(() => client.close());
  expect(await client.unary('hello', undefined, '/old.Echo/Unary')).toMatchObject({ code: 0 });
  expect(await loggedFor('/old.Echo/Unary')).toBe('/test.Echo/Unary');
});

it('logs the path that was sent if the rewrite is edited during the request', async () => {
  onTestFinished(() => world.write('web.yaml', objects('/v1')));
  const answer = world.get(ports.gateway, '/plain/held');
  const [response] = (await once(backend, 'held')) as [ServerResponse];
  await world.write('web.yaml', objects('/v2'));
  response.end();
  await Promise.all([answer, world.get(ports.gateway, '/plain/next')]);
  expect([await loggedFor('/plain/held'), await loggedFor('/plain/next')]).toEqual(['/v1/new/held', '/v2/new/next']);
});
