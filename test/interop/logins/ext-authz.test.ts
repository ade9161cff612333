// ExternalAuth and ForwardAuth ask a server that consists of grpc-go and Envoy's generated types. The server prints each
// CheckRequest as it has decoded it, and encodes the CheckResponse that the test passes in the header `x-response`.

import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get, post } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, proxying } from '#test/support/fixtures/manifests.ts';
import { gatewayObject, gatewayWith } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { EchoClient, endOf, Metadata, status } from '#test/support/servers/grpc-echo.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

const root = join(import.meta.dirname, '../../..');
const run = new AsyncDisposableStack();
let world: World;
let port = 0;
let lines: AsyncIterator<string>;

const nextCheck = async () => JSON.parse((await lines.next()).value).attributes;
const wanting = (response: object): string => `X-Response: ${JSON.stringify(response)}`;
const header = (key: string, value: string, options: object = {}) => ({ header: { key, value }, ...options });

/** Returns the gateway's response, and the attributes that the server has received. */
async function exchange(request: string) {
  return { ...(await world.ask(port, request)), check: await nextCheck() };
}

beforeAll(async () => {
  const folder = join(root, 'hack/install/test-servers/ext-authz');
  const program = execFileSync(join(root, 'hack/cluster/go-program.sh'), [folder], { encoding: 'utf8' }).trim();
  const server = run.adopt(spawn(program, { stdio: ['ignore', 'pipe', 'inherit'] }), (child) => void child.kill());
  lines = createInterface({ input: server.stdout })[Symbol.asyncIterator]();
  const serverPort = Number((await lines.next()).value);
  const app = run.use(
    await serveLocally((request, response) => {
      void buffer(request).then((body) => {
        const { length } = body;
        response
          .setHeader('X-Frame-Options', 'ALLOW')
          .end(JSON.stringify({ url: request.url, length, ...request.headers }));
      });
    }),
  );
  port = await reservePort();
  const group = 'easegress.megaease.com';
  const rule = (path: string, filter: object) => ({
    matches: [{ path: { value: path } }],
    filters: [filter],
    backendRefs: [{ group, kind: 'Pipeline', name: 'app' }],
  });
  const external = (fields: object) => ({
    type: 'ExternalAuth',
    externalAuth: { protocol: 'GRPC', backendRef: { name: 'auth', port: 80 }, grpc: {}, ...fields },
  });
  const rules = [
    rule('/', external({})),
    rule('/listed', external({ grpc: { allowedHeaders: ['X-Response'] } })),
    rule('/body', external({ forwardBody: { maxSize: 1_000_000 } })),
    rule('/test.Echo', { type: 'ExtensionRef', extensionRef: { group, kind: 'Filter', name: 'check' } }),
  ];
  const objects = manifest(
    gatewayWith([{ name: 'http', port, protocol: 'HTTP' }]),
    gatewayObject('HTTPRoute', { name: 'shop' }, { parentRefs: [{ name: 'edge' }], rules }),
    object('Filter', 'check', {
      kind: 'ForwardAuth',
      url: `http://127.0.0.1:${serverPort}`,
      protocol: 'grpc',
      contextExtensions: { tenant: 'café' },
      forwardBody: { maxSize: 100 },
      timeout: '2s',
    }),
    proxying('app', app.port),
    ...service('auth', serverPort),
  );
  world = run.use(await startWorld({ manifests: { 'all.yaml': objects } }));
}, 600_000);

afterAll(() => run.disposeAsync());

it('describes a request as Envoy does', async () => {
  const { status: code, check } = await exchange(get('/a%20b?c=d', 'shop.test', wanting({}), 'A: 1', 'a: 2'));
  expect(code).toBe(200);
  expect(check).toMatchObject({
    source: { address: { socketAddress: { address: '127.0.0.1', portValue: expect.any(Number) } } },
    destination: { address: { socketAddress: { address: '127.0.0.1', portValue: port } } },
  });
  expect(check.request.http).toMatchObject({
    method: 'GET',
    path: '/a%20b?c=d',
    host: 'shop.test',
    scheme: 'http',
    protocol: 'HTTP/1.1',
    headers: { ':authority': 'shop.test', ':method': 'GET', ':path': '/a%20b?c=d', a: '1,2' },
  });
  expect(Math.abs(Date.parse(check.request.time) - Date.now())).toBeLessThan(60_000);
  const listed = await exchange(get('/listed', 'shop.test', wanting({}), 'Cookie: a=1'));
  expect(listed.check.request.http.headers).toEqual({ 'x-response': '{}' });
});

it('makes the changes of an OkHttpResponse', async () => {
  const okResponse = {
    headers: [
      header('x-user', 'ann'),
      header('x-role', 'b', { append: true }),
      header('x-kept', 'new', { appendAction: 'ADD_IF_ABSENT' }),
      header('x-empty', ''),
      { header: { key: 'x-raw', rawValue: btoa('raw') } },
    ],
    headersToRemove: ['authorization', 'x-response', 'host'],
    responseHeadersToAdd: [
      header('set-cookie', 'a=1'),
      header('set-cookie', 'b=2'),
      header('x-frame-options', 'DENY', { appendAction: 'OVERWRITE_IF_EXISTS_OR_ADD' }),
    ],
    queryParametersToSet: [{ key: 'user', value: 'a&b' }],
    queryParametersToRemove: ['token'],
  };
  const sent = ['X-User', 'X-Role', 'X-Kept', 'X-Empty', 'Authorization'].map((name) => `${name}: a`);
  const wanted = wanting({ okResponse, dynamicMetadata: { a: 1.5 } });
  const { body, headers } = await exchange(get('/?token=1&user=root', 'shop.test', wanted, ...sent));
  const seen = JSON.parse(body);
  expect(seen).toMatchObject({
    url: '/?user=a%26b',
    'x-user': 'ann',
    'x-role': 'a, b',
    // Like Envoy, the gateway ignores `append_action` for the headers of a request.
    'x-kept': 'new',
    'x-empty': '',
    'x-raw': 'raw',
  });
  expect([seen.authorization, headers.get('set-cookie'), headers.get('x-frame-options')]).toEqual([
    undefined,
    ['a=1', 'b=2'],
    ['DENY'],
  ]);
});

it('relays a DeniedHttpResponse', async () => {
  const deniedResponse = {
    status: { code: 'Found' },
    headers: [header('location', '/login'), header('set-cookie', 'a=1'), header('set-cookie', 'b=2')],
    body: 'sign in',
  };
  const {
    status: code,
    body,
    headers,
  } = await exchange(get('/', 'shop.test', wanting({ status: { code: 16 }, deniedResponse })));
  expect([code, body, headers.get('location'), headers.get('set-cookie')]).toEqual([
    302,
    'sign in',
    ['/login'],
    ['a=1', 'b=2'],
  ]);
});

it.each([
  [wanting({ status: { code: 7 } }), 403],
  [wanting({ status: { code: -1 } }), 403],
  [wanting({ status: { code: 7 }, deniedResponse: { status: { code: 'NoContent' }, body: 'a' } }), 204],
  [wanting({ status: { code: 13 }, errorResponse: { body: 'a' } }), 503],
  ['X-Response: the call fails', 503],
])('turns %s into %i', async (wanted, code) => {
  expect((await exchange(get('/', 'shop.test', wanted))).status).toBe(code);
});

it('forwards a body up to the limit, also a chunked one', async () => {
  const full = await exchange(post('/body', 'a'.repeat(1_000_000), wanting({})));
  expect([JSON.parse(full.body).length, full.check.request.http.body.length]).toEqual([1_000_000, 1_000_000]);
  expect((await world.ask(port, post('/body', 'a'.repeat(1_000_001), wanting({})))).status).toBe(413);
  const chunked = (path: string): string =>
    `${get(path, 'shop.test', wanting({}), 'Transfer-Encoding: chunked').replace('GET', 'POST')}2\r\nab\r\n1\r\nc\r\n0\r\n\r\n`;
  expect((await exchange(chunked('/body'))).check.request.http).toMatchObject({ body: 'abc', size: '3' });
  expect((await exchange(chunked('/'))).check.request.http.size).toBe('-1');
});

it('checks a gRPC call with its binary body, and ends one that streams', async () => {
  const client = run.adopt(EchoClient.open(port), (each) => each.close());
  const metadata = new Metadata();
  metadata.set(
    'x-response',
    JSON.stringify({ status: { code: 7 }, deniedResponse: { status: { code: 401 }, body: 'no' } }),
  );
  expect((await client.unary(Buffer.of(0xf1), metadata)).code).toBe(status.UNAUTHENTICATED);
  const check = await nextCheck();
  expect(check.contextExtensions).toEqual({ tenant: 'café' });
  expect(check.request.http).toMatchObject({ protocol: 'HTTP/2', rawBody: btoa('\0\0\0\0\x01\xf1') });
  const chat = client.chat();
  chat.write(Buffer.from('a'));
  expect((await endOf(chat)).code).toBe(status.DEADLINE_EXCEEDED);
});
