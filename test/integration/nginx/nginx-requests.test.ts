// What ingress-nginx does without an annotation: it buffers request bodies, and understands load balancers that end TLS.

import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Answer, get, KeptConnection } from '#test/support/clients/answers.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { nginxIngress, seenBy } from '#test/support/gateway/nginx-world.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';

const rest = new AsyncDisposableStack();
const folder = mkdtempSync(join(tmpdir(), 'easegress-bodies-'));
const ports = { http: 0, own: 0 };
/** The targets of the requests whose head has reached the store. */
const started: string[] = [];
let world: World;

const digestOf = (data: Buffer): string => createHash('sha256').update(data).digest('hex');

/** Responds with the declared length and the digest of the body. The first request to /flaky fails. */
async function startStore(): Promise<number> {
  const store = createServer((request, response) => {
    const { url = '', headers } = request;
    started.push(url);
    if (url === '/check') return void response.writeHead(headers['proxy-authorization'] === 'open' ? 200 : 401).end();
    if (url === '/git') return void response.writeHead(401, { 'WWW-Authenticate': 'Basic realm=git' }).end();
    if (url === '/flaky' && started.indexOf(url) === started.length - 1) response.statusCode = 502;
    buffer(request).then(
      (body) => response.end(`${headers['content-length']} ${digestOf(body)}`),
      () => response.destroy(),
    );
  });
  await listen(store);
  rest.defer(() => store.close().closeAllConnections());
  return (store.address() as AddressInfo).port;
}

beforeAll(async () => {
  rest.defer(() => rmSync(folder, { recursive: true }));
  Object.assign(ports, { http: await reservePort(), own: await reservePort() });
  const [store, echo] = [await startStore(), rest.use(await startEchoUpstream('app')).port];
  const old = rest.use(
    await startRawOrigin((side) => side.onRequest(() => side.end(answer('ok').replaceAll('\r', '')))),
  );
  const toStore = { paths: { '/': 'store' } };
  const unlimited = { 'proxy-body-size': '0' };
  const pools = [{ servers: [{ url: `http://127.0.0.1:${store}` }], bufferRequests: true }];
  const proxies = ['a', 'b'].map((name) => ({ name, kind: 'Proxy', pools }));
  const branches = ['a', 'b'].map((name) => [{ filter: name, namespace: name }]);
  const both = {
    name: 'both',
    kind: 'ResponseBuilder',
    template: 'body: "{{.responses.a.Body}}|{{.responses.b.Body}}"',
  };
  const objects = [
    ...service('store', store),
    ...service('app', echo),
    ...service('old', old.port),
    nginxIngress('store', unlimited, toStore),
    nginxIngress('small', { 'proxy-body-size': '100k' }, toStore),
    nginxIngress('small-enough', {}, toStore),
    nginxIngress('off', { 'proxy-request-buffering': 'off' }, toStore),
    nginxIngress('retry', { 'proxy-next-upstream': 'error timeout http_502' }, toStore),
    nginxIngress(
      'mirror',
      { 'mirror-target': `http://127.0.0.1:${store}/copy$request_uri`, 'rewrite-target': '/moved' },
      toStore,
    ),
    nginxIngress('login', { 'auth-url': `http://127.0.0.1:${store}/check` }),
    nginxIngress('paged', { 'custom-http-errors': '401', 'default-backend': 'app' }, toStore),
    nginxIngress('forced', { 'force-ssl-redirect': 'true' }),
    nginxIngress('old', {}, { paths: { '/': 'old' } }),
    server('own', ports.own, [route('/', 'parallel'), route('/cached', 'cached')].toReversed()),
    pipeline('parallel', [...proxies, both], { flow: [{ parallel: { branches } }, { filter: 'both' }] }),
    pipeline('cached', [{ name: 'proxy', kind: 'Proxy', pools: [{ ...pools[0], memoryCache: { expiration: '1m' } }] }]),
  ];
  world = rest.use(
    await startWorld({
      operatorFlags: {
        'ingress-ports': `${ports.http},${await reservePort()}`,
        'nginx-class': 'nginx',
        'nginx-config': '{"use-forwarded-headers":"true"}',
      },
      flags: {
        'body-buffer-dir': folder,
        'body-buffer-size': '4',
        'trusted-peers': '127.0.0.1',
        'proxy-protocol-from': '127.0.0.2',
      },
      manifests: { 'objects.yaml': manifest(...objects) },
    }),
  );
});

afterAll(() => rest.disposeAsync());

const head = (host: string, target: string, ...fields: string[]): string =>
  get(target, host, ...fields).replace('GET', 'PUT');
const chunk = (data: Buffer): string => `${data.length.toString(16)}\r\n${data.toString('latin1')}\r\n`;
const chunked = 'Transfer-Encoding: chunked';

function putChunks(host: string, target: string, data: Buffer, port = ports.http): Promise<Answer> {
  return world.ask(port, `${head(host, target, chunked)}${chunk(data)}0\r\n\r\n`);
}

async function metric(name: string): Promise<number> {
  const line = (await world.metrics()).find((one) => one.startsWith(name));
  return Number(line?.split(' ').at(-1));
}

const usedSpace = (): Promise<number> => metric('easegress_body_buffer_bytes');

describe('a request body', () => {
  it.each([10, 900_000])('of %i bytes in chunks reaches the backend with its length', async (bytes) => {
    const data = randomBytes(bytes);
    expect((await putChunks('store', '/', data)).body).toBe(`${bytes} ${digestOf(data)}`);
    await expect.poll(usedSpace).toBe(0);
  });

  it('arrives intact beside others that share the read buffer, and so does the next request', async () => {
    const upload = async (): Promise<void> => {
      await using client = new KeptConnection(ports.http);
      const pieces = Array.from({ length: 25 }, () => randomBytes(10_001));
      const request = `${head('small-enough', '/', chunked)}${pieces.map(chunk).join('')}0\r\n\r\n`;
      expect((await client.ask(request + get('/', 'store'))).body).toBe(`250025 ${digestOf(Buffer.concat(pieces))}`);
      expect((await client.next()).status).toBe(200);
      expect((await client.ask(get('/', 'store'))).status).toBe(200);
    };
    await Promise.all([upload(), upload(), upload()]);
    await expect.poll(usedSpace).toBe(0);
  });

  it('gets a length if an HTTP/2 client has stated none, unless it is a gRPC call', async () => {
    const session = http2.connect(`http://127.0.0.1:${ports.http}`);
    const send = (type: string): Promise<string> =>
      text(session.request({ ':method': 'POST', ':authority': 'store', 'content-type': type }).end('data'));
    expect(await send('text/plain')).toMatch(/^4 /);
    expect(await send('application/grpc')).toMatch(/^undefined /);
    session.close();
  });

  it('is kept from the backend until it is complete, and leaves nothing behind after an abort', async () => {
    await using client = new KeptConnection(ports.http);
    client.raw.send(head('store', '/aborted', chunked) + chunk(randomBytes(300_000)));
    await expect.poll(usedSpace).toBeGreaterThan(0);
    expect(readdirSync(folder)).toEqual([]);
    client.raw.reset();
    await expect.poll(usedSpace).toBe(0);
    expect(started).not.toContain('/aborted');
  });

  it('streams with `proxy-request-buffering: "off"`', async () => {
    expect((await putChunks('off', '/', randomBytes(10))).body).toMatch(/^undefined /);
  });

  it('over the size limit never reaches the backend', async () => {
    expect((await putChunks('small', '/too-large', randomBytes(200_000))).status).toBe(413);
    expect(started).not.toContain('/too-large');
    await expect.poll(usedSpace).toBe(0);
  });

  it('is not asked for if the login refuses the request', async () => {
    await using client = new KeptConnection(ports.http);
    expect((await client.ask(head('login', '/', 'Expect: 100-continue', 'Content-Length: 500000'))).status).toBe(401);
    expect(client.raw.received).not.toContain('100 Continue');
  });

  it("over the client's share of the space streams if it has a length, and otherwise gets 503", async () => {
    const data = randomBytes(1_200_000);
    const streamed = await world.ask(
      ports.http,
      head('store', '/', `Content-Length: ${data.length}`) + data.toString('latin1'),
    );
    expect(streamed.body).toBe(`${data.length} ${digestOf(data)}`);
    expect((await putChunks('store', '/', data)).status).toBe(503);
    for (const outcome of ['streamed', 'refused'])
      expect(await metric(`easegress_body_buffer_requests_total{outcome="${outcome}"}`)).toBe(1);
  });

  it('is sent again from its file by a retry', async () => {
    const data = randomBytes(300_000);
    expect(await putChunks('retry', '/flaky', data)).toMatchObject({ status: 200, body: `300000 ${digestOf(data)}` });
  });

  it('reaches the backend behind a rewrite, and the mirror', async () => {
    const data = randomBytes(300_000);
    expect((await putChunks('mirror', '/', data)).body).toBe(`300000 ${digestOf(data)}`);
    await expect.poll(() => started).toEqual(expect.arrayContaining(['/moved', '/copy/moved']));
  });

  it.each([
    ['in parallel branches', '/', 2],
    ['with a cache', '/cached', 1],
  ])('is buffered by pools with `bufferRequests` %s', async (_, target, times) => {
    const data = randomBytes(200_000);
    const { body } = await putChunks('a.test', target, data, ports.own);
    expect(body.split('|')).toEqual(Array.from({ length: times }, () => `200000 ${digestOf(data)}`));
    await expect.poll(usedSpace).toBe(0);
  });
});

describe('behind a load balancer that ends TLS', () => {
  it.each([
    [443, 200],
    [80, 308],
  ])('a PROXY header with port %i gives %i', async (port, status) => {
    await using client = new KeptConnection(ports.http, undefined, '127.0.0.2');
    const got = await client.ask(`PROXY TCP4 192.0.2.7 192.0.2.1 50000 ${port}\r\n${get('/', 'forced')}`);
    expect(got.status).toBe(status);
    if (status === 200)
      expect(seenBy(got).headers).toMatchObject({ 'x-forwarded-proto': 'https', 'x-forwarded-port': '443' });
  });

  it('the backend and the redirect to HTTPS get the public host', async () => {
    const ask = (proto: string): Promise<Answer> =>
      world.ask(ports.http, get('/', 'forced', `X-Forwarded-Proto: ${proto}`, 'X-Forwarded-Host: shop.example, inner'));
    expect((await ask('http')).headers.get('location')?.[0]).toMatch(/^https:\/\/shop\.example:\d+\/$/);
    expect(seenBy(await ask('https')).headers).toMatchObject({
      host: 'shop.example',
      forwarded: 'for=127.0.0.1;proto=https;host=shop.example',
    });
  });

  it('a client that is not a trusted peer cannot choose the host', async () => {
    await using client = new KeptConnection(ports.http, undefined, '127.0.0.3');
    const { headers } = await client.ask(get('/', 'forced', 'X-Forwarded-Host: other.example'));
    expect(headers.get('location')?.[0]).toMatch(/^https:\/\/forced:/);
  });
});

it('Proxy-Authorization reaches the server of `auth-url`, but not the backend', async () => {
  const got = await world.ask(ports.http, get('/', 'login', 'Proxy-Authorization: open'));
  expect(seenBy(got).headers).not.toHaveProperty('proxy-authorization');
});

it('a response with bare LF is served, and a counter and one log line name its server', async () => {
  for (const _ of [1, 2]) expect((await world.get(ports.http, '/', 'old')).body).toBe('ok');
  await expect.poll(() => metric('easegress_upstream_repaired_responses_total{'), { timeout: 10_000 }).toBe(2);
  const lines = world.logs.filter(({ message }) => message.includes('malformed responses'));
  expect(lines.map(({ fields }) => fields['endpoint'])).toEqual([expect.stringMatching(/^127\.0\.0\.1:/)]);
});

it("an error page keeps the backend's challenge", async () => {
  const page = await world.ask(ports.http, get('/git', 'paged'));
  expect([seenBy(page).headers['x-code'], page.headers.get('www-authenticate')]).toEqual(['401', ['Basic realm=git']]);
});
