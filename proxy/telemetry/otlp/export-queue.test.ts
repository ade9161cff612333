import { createServer as createHttpServer, type ServerResponse } from 'node:http';
import { createSecureServer, createServer, type ServerHttp2Stream } from 'node:http2';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { isLinux } from '#test/support/platform.ts';
import type { Collector } from '#proxy/common/contract/units/collector.ts';
import { allowAll, clusterConnectPolicy, type ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { collectorClient } from './collector-client.ts';
import { type BatchLimits, ExportQueue } from './export-queue.ts';

function queueTo(
  collector: Pick<Collector, 'url'> & Partial<Collector>,
  limits: Partial<BatchLimits> = {},
  policy: ConnectPolicy = allowAll,
) {
  const seen = { sent: 0, dropped: 0, troubles: [] as (string | null)[] };
  const queue = new ExportQueue<string>({
    client: collectorClient(
      { protocol: 'http/json', headers: {}, gzip: false, ...collector },
      'traces',
      new Outbound(policy),
    ),
    limits: { maxQueueSize: 4, maxExportBatchSize: 2, batchTimeout: 1, exportTimeout: 20_000, ...limits },
    encode: (batch) => Buffer.from(batch.join('')),
    counted(sent, dropped) {
      seen.sent += sent;
      seen.dropped += dropped;
    },
    troubled: (error) => seen.troubles.push(error?.message ?? null),
  });
  const send = async (items: string): Promise<void> => {
    for (const item of items) queue.add(item);
    await vi.waitUntil(() => queue.isIdle, { timeout: 10_000, interval: 5 });
  };
  return { queue, seen, send };
}

it('retries a batch after 503, drops a batch after 400, and reports each change once', async () => {
  const statuses = [503, 200, 400, 400, 200];
  const bodies: string[] = [];
  using server = await serveLocally((request, response) => {
    void text(request).then((body) => {
      bodies.push(`${request.url} ${body}`);
      response.writeHead(statuses.shift() ?? 500).end('private');
    });
  });
  const { seen, send } = queueTo({ url: `http://127.0.0.1:${server.port}` });
  for (const items of ['ab', 'cdef', 'g']) await send(items);
  expect(bodies).toEqual(['ab', 'ab', 'cd', 'ef', 'g'].map((body) => `/v1/traces ${body}`));
  expect(seen).toEqual({ sent: 3, dropped: 4, troubles: ['the collector responded with status 400', null] });
});

it('does not report every change of a collector that refuses every other batch', async () => {
  let requests = 0;
  using server = await serveLocally((_, response) => response.writeHead(requests++ % 2 === 0 ? 400 : 200).end());
  const { seen, send } = queueTo({ url: `http://127.0.0.1:${server.port}` });
  for (const item of 'abcdefgh') await send(item);
  expect(seen).toEqual({ sent: 4, dropped: 4, troubles: [expect.any(String), null, expect.any(String)] });
});

it.runIf(isLinux)('says why it cannot connect to a name with several addresses', async () => {
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  const lookup: Outbound['lookup'] = (_name, _options, done) => void setImmediate(done, null, addresses);
  const url = `http://collector.test:${await reservePort()}`;
  const outbound: Outbound = Object.assign(new Outbound(allowAll), { lookup, withConnections: () => outbound });
  const client = collectorClient({ protocol: 'http/json', url, headers: {}, gzip: false }, 'traces', outbound);
  await expect(client.send(Buffer.of(), AbortSignal.timeout(10_000))).rejects.toThrow(/ECONNREFUSED 127/);
  client.close();
});

it('holds back further batches while the collector asks for a longer pause than one batch may take', async () => {
  let requests = 0;
  using server = await serveLocally((_, response) => {
    response.writeHead(requests++ === 0 ? 429 : 200, { 'retry-after': '50' }).end();
  });
  const { queue, seen } = queueTo({ url: `http://127.0.0.1:${server.port}` });
  for (const item of 'abcd') queue.add(item);
  await vi.waitUntil(() => seen.dropped === 2, { timeout: 10_000, interval: 5 });
  expect([requests, queue.room]).toEqual([1, 2]);
  await queue.close(10_000);
  expect(seen).toMatchObject({ sent: 2, dropped: 2 });
});

it.each([
  ['http/json', Buffer.from('{"partialSuccess":{"rejectedSpans":"1"}}'), 1],
  ['http/protobuf', Buffer.of(10, 2, 8, 1), 1],
  ['http/protobuf', Buffer.from('OK'), 0],
  ['grpc', Buffer.concat([Buffer.of(1, 0, 0, 0, 0), gzipSync(Buffer.of(10, 2, 8, 1))]), 1],
] as const)('counts what a collector rejects in a successful response, over %s', async (protocol, body, dropped) => {
  const server = protocol === 'grpc' ? createServer() : createHttpServer();
  server.on('request', (_: unknown, response: ServerResponse) =>
    response.writeHead(200, { 'grpc-status': 0 }).end(body),
  );
  const port = await listen(server);
  const { queue, seen } = queueTo({ protocol, url: `http://127.0.0.1:${port}` });
  for (const item of 'ab') queue.add(item);
  await queue.close(10_000);
  server.close();
  expect(seen).toMatchObject({ sent: 2 - dropped, dropped, troubles: { length: dropped } });
});

const field = (number: number, ...parts: Buffer[]): Buffer =>
  Buffer.concat([Buffer.of((number << 3) | 2, Buffer.concat(parts).length), ...parts]);
const detail = (type: string, value: Buffer): Buffer =>
  field(3, field(1, Buffer.from(`type.googleapis.com/google.rpc.${type}`)), field(2, value));
const retryInfo = (...duration: number[]) => {
  const details = [detail('ErrorInfo', Buffer.of()), detail('RetryInfo', field(1, Buffer.from(duration)))];
  return { 'grpc-status-details-bin': Buffer.concat(details).toString('base64').replaceAll('=', '') };
};

it.each([
  [8, retryInfo(8, 2, 16, 0x80, 0xca, 0xb5, 0xee, 1), 2500],
  [8, retryInfo(), 0],
  [8, retryInfo(8, ...Buffer.alloc(9, 0xff), 1), 0],
  [8, { 'retry-after': '3' }, 3000],
  [8, {}, null],
  [14, retryInfo(8, 2), 2000],
  [14, { 'grpc-status-details-bin': 'Gv8' }, 0],
  [3, retryInfo(8, 2), null],
])('reads when to retry after gRPC status %i with %j', async (status, fields, retryAfter) => {
  const server = createServer((_, response) => response.writeHead(200, { 'grpc-status': status, ...fields }).end());
  const port = await listen(server);
  const url = `http://127.0.0.1:${port}`;
  const client = collectorClient({ protocol: 'grpc', url, headers: {}, gzip: false }, 'logs', new Outbound(allowAll));
  await expect(client.send(Buffer.of(), AbortSignal.timeout(10_000))).rejects.toMatchObject({ retryAfter });
  client.close();
  server.close();
});

it('sends a batch that is too large in parts', async () => {
  using server = await serveLocally((request, response) => {
    void text(request).then((body) => response.writeHead(body.length > 2 ** 20 ? 413 : 200).end());
  });
  const { queue, seen } = queueTo({ url: `http://127.0.0.1:${server.port}` }, { maxExportBatchSize: 4 });
  for (let i = 0; i < 4; i++) queue.add('a'.repeat(400_000));
  await queue.close(10_000);
  expect(seen).toEqual({ sent: 4, dropped: 0, troubles: [] });
});

it.each([
  ['http', 'responded with a web page'],
  ['https', 'does not speak TLS'],
])('explains the problem if the endpoint is a web server, over %s', async (scheme, message) => {
  using server = await serveLocally((_, response) => response.setHeader('content-type', 'text/html').end('<html>'));
  const { seen, send } = queueTo({ url: `${scheme}://127.0.0.1:${server.port}` });
  await send('a');
  expect(seen).toEqual({ sent: 0, dropped: 1, troubles: [expect.stringContaining(message)] });
});

it('stays bounded while the collector is silent, and closes in time', async () => {
  using server = await serveLocally(() => {});
  const { queue, seen } = queueTo({ url: `http://127.0.0.1:${server.port}` });
  for (let i = 0; i < 100; i++) queue.add('a');
  expect(seen.dropped).toBe(94);
  await queue.close(20);
  expect(seen).toEqual({ sent: 0, dropped: 100, troubles: ['the collector did not respond'] });
});

it.each([
  ['http/json', '127.0.0.1'],
  ['http/json', 'localhost'],
  ['grpc', '127.0.0.1'],
  ['grpc', 'localhost'],
] as const)('applies the connect policy to %s and %s', async (protocol, host) => {
  using server = await serveLocally((_, response) => response.end());
  const { queue, seen } = queueTo({ protocol, url: `http://${host}:${server.port}` }, {}, clusterConnectPolicy());
  queue.add('a');
  await queue.close(10_000);
  expect(seen).toEqual({ sent: 0, dropped: 1, troubles: [expect.stringContaining('forbidden address')] });
});

it('reads the status of gRPC calls, and connects again after the collector has closed', async () => {
  const codes = [14, 0, 16];
  const server = createServer();
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.resume().respond({ ':status': 200, 'grpc-status': codes.shift() }, { endStream: true });
    stream.session?.close();
  });
  const port = await listen(server);
  const { queue, seen, send } = queueTo({
    protocol: 'grpc',
    url: `http://127.0.0.1:${port}`,
  });
  await send('a');
  await send('b');
  await queue.close(0);
  server.close();
  expect(seen).toEqual({
    sent: 1,
    dropped: 1,
    troubles: ['the collector responded with gRPC status 16 (unauthenticated)'],
  });
});

it('gives up on a gRPC call to a port that speaks HTTP/1.1', async () => {
  using server = await serveLocally((_, response) => response.end());
  const { seen, send } = queueTo({ protocol: 'grpc', url: `http://127.0.0.1:${server.port}` }, { exportTimeout: 150 });
  await send('a');
  expect(seen).toMatchObject({ sent: 0, dropped: 1 });
});

it.each(['http/json', 'grpc'] as const)(
  'verifies a collector with TLS and sends it the headers, over %s',
  async (protocol) => {
    const authority = testAuthority('collectors');
    const { certificate: cert, key } = authority.server('127.0.0.1');
    const keys: unknown[] = [];
    const server = createSecureServer({ cert, key, allowHTTP1: true }, (request, response) => {
      keys.push(request.headers['x-key']);
      request.resume().on('end', () => response.writeHead(200, { 'grpc-status': 0 }).end());
    });
    const port = await listen(server);
    const url = `https://127.0.0.1:${port}`;
    const results = [];
    for (const trust of [{}, { ca: authority.ca }]) {
      const { queue, seen } = queueTo({ protocol, url, headers: { 'x-key': 'a' }, ...trust });
      queue.add('a');
      await queue.close(10_000);
      results.push(seen);
    }
    server.close();
    expect(results).toMatchObject([{ sent: 0, troubles: [expect.stringContaining('certificate')] }, { sent: 1 }]);
    expect(keys).toEqual(['a']);
  },
);
