// Tests origins that violate HTTP/2 in every way, behind the whole request path. The client gets a clean response or a
// reset, the access log names the reason, the next request is served, and nothing leaks.

import { afterEach, describe, expect, it } from 'vitest';
import { errorCode, flag, frameType, setting } from '#proxy/protocols/http2/frames.ts';
import { type Gateway, startGateway } from '#test/support/gateway/http2-gateway.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { fieldBlock, type Fields, get, Http2Peer, number, post } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

const ok: Fields = [[':status', '200']];
const times = (count: number, act: () => unknown): void => {
  for (let i = 0; i < count; i++) act();
};

interface Place extends Gateway {
  readonly client: Http2Peer;
  readonly origin: Http2Origin;
}

async function place(onConnection?: (peer: Http2Peer) => void): Promise<Place> {
  const origin = open.use(await Http2Origin.start(onConnection));
  const gateway = await startGateway(open, { server: { port: origin.port, protocol: 'http2' } });
  return { ...gateway, origin, client: open.use(Http2Peer.client(gateway.port)).hello() };
}

type Act = (peer: Http2Peer) => unknown;

/**
 * Faults before the response head. `connection` means that the origin loses the whole connection, not just the stream.
 */
const faults: readonly (readonly [string, Act, number, string, RegExp, 'connection' | 'stream'])[] = [
  ['HEADERS on an odd stream', (peer) => peer.headers(9, ok), 502, 'UpstreamProtocol', /PROTOCOL_ERROR/, 'connection'],
  [
    'a stream of its own',
    (peer) => peer.headers(2, ok),
    502,
    'UpstreamProtocol',
    /a server must not open streams|idle|PROTOCOL/,
    'connection',
  ],
  ['DATA on an idle stream', (peer) => peer.data(9, 'x'), 502, 'UpstreamProtocol', /idle stream/, 'connection'],
  ['DATA before a head', (peer) => peer.data(1, 'x'), 502, 'UpstreamProtocol', /DATA before a head/, 'stream'],
  [
    'a header block of 10 MB',
    (peer) => {
      peer.frame(frameType.headers, 0, 1);
      times(640, () => peer.frame(frameType.continuation, 0, 1, Buffer.alloc(16_384)));
    },
    502,
    'UpstreamProtocol',
    /ENHANCE_YOUR_CALM: header fields with more than \d+ bytes in total; raise `serverMaxHeaderFields`/,
    'connection',
  ],
  [
    'a block that grows when it is decoded',
    // Adds one long field to the table, and then refers to it ten thousand times.
    (peer) => peer.frame(frameType.headers, 5, 1, Buffer.concat([Buffer.of(0x88), bomb()])),
    502,
    'UpstreamProtocol',
    /ENHANCE_YOUR_CALM: header fields with more than/,
    'connection',
  ],
  [
    'a frame inside a header block',
    (peer) => peer.frame(frameType.headers, 0, 1).frame(frameType.ping, 0, 0, '12345678'),
    502,
    'UpstreamProtocol',
    /frame inside a field block/,
    'connection',
  ],
  [
    'a frame that is too long',
    (peer) => peer.frame(frameType.data, 0, 1, Buffer.alloc(16_385)),
    502,
    'UpstreamProtocol',
    /FRAME_SIZE_ERROR/,
    'connection',
  ],
  [
    'plain text',
    (peer) => peer.raw('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'),
    502,
    'UpstreamProtocol',
    /FRAME_SIZE_ERROR/,
    'connection',
  ],
  [
    'SETTINGS of 5 bytes',
    (peer) => peer.frame(frameType.settings, 0, 0, '12345'),
    502,
    'UpstreamProtocol',
    /FRAME_SIZE_ERROR/,
    'connection',
  ],
  [
    'a window over 2^31',
    (peer) => peer.settings([[setting.initialWindowSize, 2 ** 31]]),
    502,
    'UpstreamProtocol',
    /FLOW_CONTROL_ERROR/,
    'connection',
  ],
  [
    'frames of 100 bytes',
    (peer) => peer.settings([[setting.maxFrameSize, 100]]),
    502,
    'UpstreamProtocol',
    /PROTOCOL_ERROR/,
    'connection',
  ],
  [
    'a flood of SETTINGS',
    (peer) => times(3000, () => peer.settings()),
    502,
    'UpstreamProtocol',
    /ENHANCE_YOUR_CALM/,
    'connection',
  ],
  [
    'a flood of PING',
    (peer) => times(3000, () => peer.frame(frameType.ping, 0, 0, '12345678')),
    502,
    'UpstreamProtocol',
    /ENHANCE_YOUR_CALM/,
    'connection',
  ],
  [
    'a flood of empty DATA',
    (peer) => times(3000, () => peer.headers(1, ok, 0).data(1, '')),
    0,
    'UpstreamProtocol',
    /./,
    'connection',
  ],
  [
    'windows that overflow',
    (peer) => peer.window(0, 2 ** 31 - 1),
    502,
    'UpstreamProtocol',
    /FLOW_CONTROL_ERROR/,
    'connection',
  ],
  [
    'PUSH_PROMISE',
    (peer) => peer.frame(frameType.pushPromise, flag.endHeaders, 1, Buffer.concat([number(2), fieldBlock(get)])),
    502,
    'UpstreamProtocol',
    /PUSH_PROMISE/,
    'connection',
  ],
  [
    'GOAWAY for what it has begun, and the end',
    (peer) => peer.frame(frameType.goaway, 0, 0, Buffer.concat([number(1), number(2)])).socket.end(),
    503,
    'UpstreamReset',
    /the peer closed the connection/,
    'connection',
  ],
  ['RST_STREAM', (peer) => peer.reset(1, errorCode.internalError), 503, 'UpstreamReset', /INTERNAL_ERROR/, 'stream'],
  ['RST_STREAM on an idle stream', (peer) => peer.reset(9), 502, 'UpstreamProtocol', /PROTOCOL_ERROR/, 'connection'],
  ['its end', (peer) => peer.socket.end(), 503, 'UpstreamReset', /the peer closed the connection/, 'connection'],
  [
    'its reset',
    (peer) => peer.socket.resetAndDestroy(),
    503,
    'UpstreamReset',
    /the peer closed the connection/,
    'connection',
  ],
];

/** Adds a 3 KB field to the table, and refers to it 2,000 times. */
function bomb(): Buffer {
  const value = Buffer.alloc(3000, 'a');
  const literal = Buffer.concat([Buffer.of(0x40, 1, 0x78, 0x7f, 3000 - 127 - 128 * 22 + 128, 22), value]);
  return Buffer.concat([literal, Buffer.alloc(2000, 0xbe)]);
}

describe('the gateway, with a faulty HTTP/2 origin,', () => {
  it.each(faults)('handles %s', async (...[, act, status, error, detail, costs]) => {
    const { client, origin, world, upstream } = await place();
    client.headers(1, post);
    const peer = await origin.request(0, 1);
    act(peer);
    await client.until(() => client.done(1) || client.resetCode(1) !== -1);
    await world.waitForRecords(1);
    expect({ status: client.status(1), error: world.record.error }).toEqual({ status: status || 200, error });
    expect(world.record.errorDetail).toMatch(detail);
    if (costs === 'connection') await peer.untilOver();
    client.headers(3, get);
    const next = costs === 'connection' ? await origin.request(1, 1) : await origin.request(0, 3);
    next.headers(costs === 'connection' ? 1 : 3, ok);
    await client.untilDone(3);
    expect(client.status(3)).toBe(200);
    expect(upstream.stats()).toMatchObject({ active: 0, open: 1, idle: 1 });
  });

  it.each([
    ['a head', 700_000, 502],
    ['a head of the announced size', 2_559_000, 502],
    ['trailers', 700_000, 200],
    ['the head of a cancelled request', 700_000, 0],
  ])('keeps the other requests of the connection after oversized fields: %s', async (_, size, status) => {
    const { client, origin, world } = await place();
    client.headers(1, get).headers(3, get);
    const peer = await origin.request(0, 3);
    if (status === 200) {
      peer.headers(1, ok, 0);
      await client.until(() => client.status(1) === 200);
    } else if (status === 0) {
      client.reset(1);
      await peer.until(() => peer.resetCode(1) !== -1);
    }
    const large = fieldBlock([...(status === 200 ? [] : ok), ['x-large', 'a'.repeat(size)]]);
    peer.frame(frameType.headers, flag.endStream, 1);
    for (let at = 0; at < large.length; at += 16_384)
      peer.frame(frameType.continuation, 0, 1, large.subarray(at, at + 16_384));
    // The last field of the oversized block enters the HPACK table, and the other response refers to that entry.
    peer.frame(frameType.continuation, flag.endHeaders, 1, '\x40\x06x-last\x02ok');
    peer.frame(frameType.headers, flag.endHeaders | flag.endStream, 3, '\x88\xbe');
    await client.untilDone(3);
    await world.waitForRecords(2);
    expect([client.status(1), client.status(3), peer.goaway]).toEqual([status, 200, -1]);
    expect(client.heads.get(3)?.[0]?.headers.get('x-last')).toBe('ok');
    expect(world.records[0]?.errorDetail).toMatch(status === 0 ? /reset/ : /raise `serverMaxHeaderFields`/);
  });

  it('responds to every request that the origin resets, and retains none of them', async () => {
    const { client, origin, world, upstream } = await place();
    client.headers(1, post);
    const peer = await origin.request(0, 1);
    peer.reset(1, errorCode.internalError);
    await client.untilDone(1);
    for (let stream = 3; stream < 403; stream += 2) {
      client.headers(stream, post);
      await peer.until(() => peer.heads.has(stream));
      peer.reset(stream, errorCode.internalError);
      await client.untilDone(stream);
    }
    expect(new Set(world.records.map((record) => record.error))).toEqual(new Set(['UpstreamReset']));
    expect(upstream.stats()).toMatchObject({ active: 0, open: 1 });
    expect(client.over).toBe(false);
  });

  it('sends no more requests after a GOAWAY, and retries unprocessed requests on another connection', async () => {
    const { client, origin } = await place();
    client.headers(1, post).headers(3, post).headers(5, get);
    const peer = await origin.request(0, 5);
    peer.frame(frameType.goaway, 0, 0, Buffer.concat([number(1), number(0)]));
    const next = await origin.request(1, 3);
    peer.headers(1, ok);
    next.headers(1, ok).headers(3, ok);
    for (const stream of [1, 3, 5]) {
      await client.untilDone(stream);
      expect(client.status(stream)).toBe(200);
    }
    await peer.untilOver();
  });

  it('returns 503 if the origin allows no streams', async () => {
    const { client, world } = await place((peer) => peer.settings([[setting.maxConcurrentStreams, 0]]));
    client.headers(1, get);
    await client.untilDone(1);
    await world.waitForRecords(1);
    expect([client.status(1), world.record.error]).toEqual([503, 'PoolExhausted']);
  });

  it('sends exactly what the windows allow if they change in the middle of a body', async () => {
    const { client, origin } = await place();
    client.headers(1, post, 0);
    const peer = await origin.request(0, 1);
    times(16, () => client.data(1, Buffer.alloc(8_192)));
    await peer.until(() => peer.text(1).length === 65_535);
    // This is less than is already used, so the window turns negative. Later updates must first make up the deficit.
    peer.settings([[setting.initialWindowSize, 10]]).window(0, 1 << 20);
    peer.window(1, 65_525).window(1, 5);
    await peer.until(() => peer.text(1).length === 65_540);
    peer.window(1, 1 << 20);
    client.data(1, '', true);
    await peer.untilDone(1);
    expect(peer.text(1).length).toBe(16 * 8_192);
  });

  it('closes the connection if DATA exceeds the window after the head, even for an HTTP/1.1 client', async () => {
    const { origin, port, world, client } = await place();
    const other = open.use(new RawClient(port));
    other.send('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
    const peer = await origin.request(0, 1);
    peer.headers(1, ok, 0);
    await other.until(() => other.received.includes('\r\n\r\n'));
    other.socket.pause();
    times(2000, () => peer.data(1, Buffer.alloc(16_384)));
    await world.waitForRecords(1);
    expect(world.record).toMatchObject({ status: 200, error: 'UpstreamProtocol' });
    client.headers(1, get);
    (await origin.request(1, 1)).headers(1, ok);
    await client.untilDone(1);
    expect(client.status(1)).toBe(200);
  });
});
