// Tests gRPC calls at frame level, through the router, the pipeline and both engines: the gateway's own responses,
// deadlines, cancellation in both directions, and that calls have no limits by default.

import { afterEach, describe, expect, it } from 'vitest';
import { errorCode, setting } from '#proxy/protocols/http2/frames.ts';
import { type Gateway, type GatewayText, proxyFilter, startGateway } from '#test/support/gateway/http2-gateway.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { type Fields, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { reservePort } from '#test/support/ports.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

const head: Fields = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/echo.Echo/Say'],
  [':authority', 'a.test'],
];
const call: Fields = [...head, ['content-type', 'application/grpc+proto'], ['te', 'trailers']];
const ok: Fields = [
  [':status', '200'],
  ['content-type', 'application/grpc+proto'],
];

interface Place extends Gateway {
  readonly client: Http2Peer;
  readonly origin: Http2Origin;
}

async function place(text: Partial<GatewayText> = {}): Promise<Place> {
  const origin = open.use(await Http2Origin.start());
  const gateway = await startGateway(open, { server: { port: origin.port, protocol: 'http2' }, ...text });
  const client = open.use(Http2Peer.client(gateway.port)).hello([[setting.initialWindowSize, 1 << 24]]);
  client.window(0, 1 << 24);
  return { ...gateway, client, origin };
}

/** Status, content type, grpc-status and grpc-message of a head that ends its stream. */
function ownAnswer(client: Http2Peer, stream: number): unknown[] {
  const [first, ...more] = client.heads.get(stream) ?? [];
  const field = (name: string): string | undefined => first?.headers.get(name);
  return [first?.status, field('content-type'), field('grpc-status'), field('grpc-message'), more.length];
}

const words = (status: string, message: string): unknown[] => [200, 'application/grpc', status, message, 0];

describe("the gateway's own response to a gRPC call", () => {
  it.each([
    ['no route', { paths: [{ path: '/other' }] }, words('12', 'gateway: 404 Not Found'), 'NoRoute'],
    [
      'a forbidden method',
      { paths: [{ methods: ['GET'] }] },
      words('12', 'gateway: 405 Method Not Allowed'),
      'MethodNotAllowed',
    ],
    [
      'a forbidden address',
      { owner: { ipFilter: { blockByDefault: true, allowIPs: [], blockIPs: [] } } },
      words('7', 'gateway: 403 Forbidden'),
      'IpDenied',
    ],
    [
      'a pipeline that is not built',
      { paths: [{ pipeline: 'pipeline/default/none' }] },
      words('14', 'gateway: 503 Service Unavailable'),
      'RouteUnavailable',
    ],
  ] as const)('is trailers-only for %s', async (_title, world, expected, error) => {
    const { client, world: seen } = await place({
      world: { ...world, pipelines: { main: { filters: [proxyFilter] } } } as never,
    });
    await client.headers(1, call).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(expected);
    await seen.waitForRecords(1);
    expect(seen.record).toMatchObject({ status: 200, error });
  });

  it('is UNAVAILABLE when no endpoint is reachable, and the log gives the reason', async () => {
    const { client, world } = await place({ server: { port: await reservePort(), protocol: 'http2' } });
    await client.headers(1, call).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('14', 'gateway: 503 Service Unavailable'));
    await world.waitForRecords(1);
    expect(world.record).toMatchObject({ error: 'ConnectFailed', errorLayer: 'upstream', errorDetail: 'ECONNREFUSED' });
  });

  it('is DEADLINE_EXCEEDED when the origin is slow', async () => {
    const { client, origin } = await place({ content: { timeout: 100 } });
    client.headers(1, call);
    const peer = await origin.request(0, 1);
    await client.untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('4', 'gateway: 504 Gateway Timeout'));
    await peer.until(() => peer.resetCode(1) === errorCode.cancel);
  });

  it('is INVALID_ARGUMENT for a request that must not be forwarded', async () => {
    const { client } = await place();
    const fields = call.map(([name, value]) => [name, name === ':path' ? 'no-slash' : value] as const);
    await client.headers(1, fields).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('3', 'gateway: 400 Bad Request'));
  });

  it('is INVALID_ARGUMENT for binary metadata that is not base64, which would make a server close its connection', async () => {
    const { client, origin, world } = await place();
    await client.headers(1, [...call, ['x-key-bin', '!!']]).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('3', 'gateway: 400 Bad Request'));
    await world.waitForRecords(1);
    expect(world.record.errorDetail).toContain('"x-key-bin" must be in base64');
    client.headers(3, [...call, ['x-key-bin', 'YQ==, Yg'], ['x-empty-bin', ''], ['x-cabin', '!!']]);
    client.headers(5, [...head, ['content-type', 'application/json'], ['x-key-bin', '! !']]);
    const { heads } = await origin.request(0, 3);
    const valuesOf = (stream: number) => heads.get(stream)?.[0]?.headers.values ?? [];
    expect(valuesOf(1)).toEqual(expect.arrayContaining(['YQ==,Yg', '', '!!']));
    expect(valuesOf(3)).toContain('! !');
  });

  it('is plain HTTP for other requests', async () => {
    const { client } = await place({ server: { port: await reservePort(), protocol: 'http2' } });
    await client.headers(1, [...head, ['content-type', 'application/json']]).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual([503, undefined, undefined, undefined, 0]);
  });

  it('is plain HTTP for a request that only claims to be gRPC', async () => {
    const { client, port } = await place({ server: { port: await reservePort(), protocol: 'http2' } });
    const read = call.map(([name, value]) => [name, name === ':method' ? 'GET' : value] as const);
    await client.headers(1, read).untilDone(1);
    expect(ownAnswer(client, 1)).toEqual([503, undefined, undefined, undefined, 0]);
    const old = open.use(new RawClient(port));
    const request =
      'POST /echo.Echo/Say HTTP/1.1\r\nHost: a.test\r\nContent-Type: application/grpc\r\nContent-Length: 0\r\n\r\n';
    await old.send(request).untilReceived('HTTP/1.1 503');
  });

  it("does not replace an origin's response, even if that is plain HTTP", async () => {
    const { client, origin } = await place();
    client.headers(1, call);
    const peer = await origin.request(0, 1);
    peer
      .headers(
        1,
        [
          [':status', '503'],
          ['content-type', 'text/plain'],
        ],
        0,
      )
      .data(1, 'busy', true);
    await client.untilDone(1);
    expect([client.status(1), client.text(1)]).toEqual([503, 'busy']);
    expect(client.heads.get(1)?.[0]?.headers.has('grpc-status')).toBe(false);
  });
});

describe('grpc-timeout', () => {
  it('gives DEADLINE_EXCEEDED if it expires before the response head, and the origin gets CANCEL', async () => {
    const { client, origin, world } = await place();
    client.headers(1, [...call, ['grpc-timeout', '1S']], 0);
    const peer = await origin.request(0, 1);
    const reported = peer.heads.get(1)?.[0]?.headers.getAll('grpc-timeout') ?? [];
    expect(reported).toHaveLength(1);
    expect(reported[0]).toMatch(/^\d+u$/);
    expect(parseInt(reported[0] ?? '', 10)).toBeLessThan(1_000_000);
    await client.untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('4', 'gateway: deadline exceeded'));
    await peer.until(() => peer.resetCode(1) === errorCode.cancel);
    await world.waitForRecords(1);
    expect(world.record).toMatchObject({ error: 'DeadlineExceeded', errorLayer: 'listener' });
  });

  it('gives DEADLINE_EXCEEDED in the trailers if it expires during the response', async () => {
    const { client, origin, world } = await place();
    client.headers(1, [...call, ['grpc-timeout', '1S']], 0).data(1, 'ask', true);
    const peer = await origin.request(0, 1);
    peer.headers(1, ok, 0).data(1, 'half');
    await client.untilDone(1);
    expect(client.text(1)).toBe('half');
    expect(client.heads.get(1)?.[1]?.headers.get('grpc-status')).toBe('4');
    await peer.until(() => peer.resetCode(1) === errorCode.cancel);
    await world.waitForRecords(1);
    expect(world.record.error).toBe('DeadlineExceeded');
  });

  it('has no effect on a call that finishes in time', async () => {
    const { client, origin, world } = await place();
    client.headers(1, [...call, ['grpc-timeout', '1H']], 0).data(1, 'ask', true);
    const peer = await origin.request(0, 1);
    peer
      .headers(1, ok, 0)
      .data(1, 'answer')
      .headers(1, [['grpc-status', '0']]);
    await client.untilDone(1);
    expect(client.heads.get(1)?.[1]?.headers.get('grpc-status')).toBe('0');
    await world.waitForRecords(1);
    expect(world.record.error).toBe(null);
  });

  it('is left to the origin if it cannot be parsed', async () => {
    const { client, origin } = await place();
    client.headers(1, [...call, ['grpc-timeout', 'soon']], 0);
    const peer = await origin.request(0, 1);
    expect(peer.heads.get(1)?.[0]?.headers.get('grpc-timeout')).toBe('soon');
  });
});

describe('a cancelled call', () => {
  it('reaches the origin as CANCEL if the client cancels before or during the response', async () => {
    const { client, origin } = await place();
    client.headers(1, call, 0).headers(3, call, 0);
    const peer = await origin.request(0, 3);
    peer.headers(3, ok, 0).data(3, 'one');
    await client.until(() => client.text(3) === 'one');
    client.reset(1).reset(3);
    await peer.until(() => peer.resetCode(1) === errorCode.cancel && peer.resetCode(3) === errorCode.cancel);
    expect([client.over, peer.over]).toEqual([false, false]);
  });

  it('reaches the client as CANCELLED if the origin cancels before the head, and as CANCEL after it', async () => {
    const { client, origin, world } = await place();
    client.headers(1, call, 0).headers(3, call, 0);
    const peer = await origin.request(0, 3);
    peer.reset(1, errorCode.cancel).headers(3, ok, 0).data(3, 'x');
    await client.until(() => client.done(1) && client.text(3) === 'x');
    peer.reset(3, errorCode.cancel);
    await client.until(() => client.resetCode(3) !== -1);
    expect(ownAnswer(client, 1)).toEqual(words('1', 'gateway: 503 Service Unavailable'));
    expect(client.resetCode(3)).toBe(errorCode.cancel);
    await world.waitForRecords(2);
    expect(world.records.map(({ error }) => error)).toEqual(['UpstreamCancelled', 'UpstreamCancelled']);
  });
});

describe('metadata and messages', () => {
  it('pass unchanged: -bin with and without padding, and a 6 MiB message each way', async () => {
    const { client, origin } = await place({
      content: { serverMaxBodySize: 0 },
      world: { owner: { clientMaxBodySize: 0 }, pipelines: { main: { filters: [proxyFilter] } } },
    });
    const metadata: Fields = [
      ['a-bin', 'AAE='],
      ['a-bin', 'AAE'],
      ['b-bin', 'AA==,AQ'],
    ];
    client.headers(1, [...call, ...metadata], 0);
    const peer = await origin.request(0, 1);
    const { headers } = peer.heads.get(1)?.[0] ?? { headers: null };
    expect([headers?.getAll('a-bin'), headers?.get('b-bin')]).toEqual([['AAE=', 'AAE'], 'AA==,AQ']);
    peer
      .window(0, 1 << 24)
      .window(1, 1 << 24)
      .headers(1, ok, 0);
    const piece = Buffer.alloc(16_384, 'm');
    for (let i = 0; i < 384; i++) {
      client.data(1, piece, i === 383);
      await client.until(() => windowOf(client, 1) > (i + 2) * 16_384);
      peer.data(1, piece);
      await peer.until(() => i === 383 || windowOf(peer, 1) > (i + 2) * 16_384);
    }
    await peer.untilDone(1);
    peer.headers(1, [
      ['grpc-status', '0'],
      ['x-bin', 'AAE='],
    ]);
    await client.untilDone(1);
    expect([peer.text(1).length, client.text(1).length]).toEqual([384 * 16_384, 384 * 16_384]);
    expect(client.heads.get(1)?.[1]?.headers.get('x-bin')).toBe('AAE=');
  });

  it('are subject to the configured limits', async () => {
    const { client, origin } = await place({
      content: { serverMaxBodySize: 10 },
      world: { owner: { clientMaxBodySize: 10 }, pipelines: { main: { filters: [proxyFilter] } } },
    });
    client.headers(1, call, 0);
    await origin.request(0, 1);
    client.data(1, '12345678901');
    await client.untilDone(1);
    expect(ownAnswer(client, 1)).toEqual(words('8', 'gateway: 413 Payload Too Large'));
    client.headers(3, call, 0).data(3, 'ask', true);
    const peer = await origin.request(0, 3);
    peer.headers(3, [...ok, ['content-length', '11']], 0);
    await client.untilDone(3);
    expect(ownAnswer(client, 3)).toEqual(words('8', 'gateway: 500 Internal Server Error'));
  });

  it('may have long gaps, while other stalled bodies are refused', async () => {
    const { client, origin } = await place({ limits: { bodyTimeout: 1 } });
    client.headers(1, call, 0);
    const peer = await origin.request(0, 1);
    client.headers(3, head, 0);
    await client.until(() => client.status(3) === 408);
    expect(client.resetCode(1)).toBe(-1);
    client.data(1, 'late', true);
    await peer.untilDone(1);
    expect(peer.text(1)).toBe('late');
  });
});

/** The number of bytes that the remote side has been allowed to send on a stream. */
function windowOf(peer: Http2Peer, stream: number): number {
  const opened = peer.of(8, stream).reduce((sum, each) => sum + each.payload.readUInt32BE(0), 0);
  return 256 * 1024 + opened;
}
