// What one hostile client can do with frames. Each attack must cost it the connection or have no effect, reach the
// origin only a bounded number of times, and leave other clients unaffected.

import { afterEach, describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { echo, startHttp1, type Http1Harness, type Http1Options } from '#test/support/harness/http1-harness.ts';
import { fieldBlock, frame, get, number, post, type Fields, type Http2Peer } from '#test/support/clients/http2-peer.ts';
import { errorCode, flag, frameType, setting } from './frames.ts';
import { http2Limits } from './limits.ts';

let harness: Http1Harness;

afterEach(async () => {
  await harness[Symbol.asyncDispose]();
});

async function start(options: Http1Options = {}): Promise<Http2Peer> {
  harness = await startHttp1(options);
  return harness.http2();
}

/** Checks that another client on the same thread is served during and after the attack. */
async function othersAreServed(): Promise<void> {
  const other = harness
    .http2()
    .hello()
    .headers(1, [...post, ['x-other', '1']], 0);
  await other.data(1, 'hello', true).untilDone(1);
  expect(other.status(1)).toBe(200);
}

/** Sends in pieces for as long as the server keeps reading. */
async function flood(client: Http2Peer, piece: Buffer, times: number): Promise<void> {
  client.acknowledge = false;
  for (let i = 0; i < times && !client.over; i++) {
    if (!client.socket.write(piece))
      await client.until(() => client.over || !client.socket.writableNeedDrain).catch(() => {});
    if (i % 10 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
}

async function hasReceivedCode(client: Http2Peer, code: number): Promise<void> {
  await client.until(() => client.over || client.goaway === code).catch(() => {});
  // The GOAWAY may be lost when the client is still sending.
  if (client.goaway !== -1) expect(client.goaway).toBe(code);
  await client.untilOver().catch(() => {});
  expect(client.over).toBe(true);
}

const repeat = (times: number, each: (i: number) => Buffer): Buffer =>
  Buffer.concat(Array.from({ length: times }, (_, i) => each(i)));
const head = (stream: number, fields: Fields = get, flags: number = flag.endStream): Buffer =>
  frame(frameType.headers, flags | flag.endHeaders, stream, fieldBlock(fields));
const silent = (exchange: Exchange): void => {
  if (exchange.head.headers.has('x-other')) echo(exchange);
};

describe('abuse', () => {
  it('rapid reset (CVE-2023-44487): a bounded number of requests reaches the origin', async () => {
    const client = (await start({ handler: silent })).hello();
    for (let at = 0; at < 50_000 && !client.over; at += 500) {
      const piece = repeat(500, (i) => {
        const stream = 2 * (at + i) + 1;
        return Buffer.concat([head(stream), frame(frameType.rstStream, 0, stream, number(8))]);
      });
      await flood(client, piece, 1);
    }
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests.length).toBeLessThanOrEqual(http2Limits.resetBurst + http2Limits.resetsPerSecond * 10);
    await othersAreServed();
  });

  it('streams that are cancelled after a long wait are timeouts, and do not count as resets', async () => {
    const client = (await start({ handler: silent, http2: { resetBurst: 5, resetsPerSecond: 0 } })).hello();
    client.raw(repeat(50, (i) => head(2 * i + 1)));
    await harness.until(() => harness.exchanges.length === 50);
    await new Promise((resolve) => setTimeout(resolve, 510));
    for (let i = 0; i < 50; i++) client.reset(2 * i + 1);
    await client.headers(101, [...get, ['x-other', '1']]).untilDone(101);
    expect([client.status(101), client.goaway]).toEqual([200, -1]);
  });

  const faults: [string, (stream: number) => Buffer][] = [
    ['WINDOW_UPDATE of 0', (stream) => frame(frameType.windowUpdate, 0, stream, number(0))],
    ['DATA after the end', (stream) => frame(frameType.data, 0, stream, 'x')],
    ['HEADERS after the end', (stream) => head(stream)],
    [
      'PRIORITY on itself',
      (stream) => frame(frameType.priority, 0, stream, Buffer.concat([number(stream), Buffer.of(1)])),
    ],
    ['a window that is too large', (stream) => frame(frameType.windowUpdate, 0, stream, number(0x7fff_ffff))],
    ['PRIORITY with a wrong size', (stream) => frame(frameType.priority, 0, stream, 'x')],
  ];
  it.each(faults)('MadeYouReset (CVE-2025-8671) by %s', async (_, fault) => {
    const client = (await start({ handler: silent })).hello();
    for (let at = 0; at < 10_000 && !client.over; at += 100) {
      const piece = repeat(100, (i) => Buffer.concat([head(2 * (at + i) + 1), fault(2 * (at + i) + 1)]));
      await flood(client, piece, 1);
    }
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests.length).toBeLessThanOrEqual(http2Limits.resetBurst + http2Limits.resetsPerSecond * 10);
    await othersAreServed();
  });

  it('large heads of waiting requests: a connection has limited memory for them, and may retry later', async () => {
    const client = (await start({ handler: silent })).hello();
    const fields: Fields = [...get, ['x-a', 'x'.repeat(15_000)]];
    for (let i = 0; i < 100; i++) client.headers(2 * i + 1, fields);
    await client.until(() => client.resetCode(199) >= 0);
    const taken = harness.requests.length;
    expect(taken * 15_000).toBeGreaterThan(0.9 * http2Limits.headsUnderWay);
    expect(taken * 15_000).toBeLessThan(http2Limits.headsUnderWay);
    expect(client.resetCode(199)).toBe(errorCode.refusedStream);
    client.reset(1).headers(201, fields);
    await harness.until(() => harness.requests.length > taken);
    await othersAreServed();
  });

  it('malformed requests count like resets', async () => {
    const client = (await start()).hello();
    await flood(
      client,
      repeat(10_000, (i) => head(2 * i + 1, [...get, ['', '']])),
      1,
    );
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests).toEqual([]);
    await othersAreServed();
  });

  it.each([
    ['empty ones', ''],
    ['full ones', 'x'.repeat(16_384)],
    ['small ones', 'x'],
  ])('CONTINUATION flood of %s (CVE-2024-27316, -27983, -28182, 2023-45288)', async (_, payload) => {
    const client = (await start()).hello();
    client.frame(frameType.headers, flag.endStream, 1, '');
    await flood(
      client,
      repeat(10, () => frame(frameType.continuation, 0, 1, payload)),
      1000,
    );
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests).toEqual([]);
    await othersAreServed();
  });

  it('CONTINUATION flood whose connection is cut half way (CVE-2024-27983)', async () => {
    const client = (await start()).hello();
    client.frame(frameType.headers, flag.endStream, 1, fieldBlock(get)).frame(frameType.continuation, 0, 1, 'x');
    client.socket.resetAndDestroy();
    await othersAreServed();
    expect(harness.requests).toHaveLength(1);
  });

  const settingsOfOne = Buffer.from([0, setting.initialWindowSize, 0, 1, 0, 0]);
  const idle: [string, Buffer][] = [
    ['PING (CVE-2019-9512)', frame(frameType.ping, 0, 0, '12345678')],
    ['PING answers', frame(frameType.ping, flag.ack, 0, '12345678')],
    ['SETTINGS (CVE-2019-9515)', frame(frameType.settings, 0, 0, '')],
    ['SETTINGS that change windows', frame(frameType.settings, 0, 0, settingsOfOne)],
    ['SETTINGS answers', frame(frameType.settings, flag.ack, 0, '')],
    ['PRIORITY (CVE-2019-9513)', frame(frameType.priority, 0, 3, Buffer.from([0, 0, 0, 0, 1]))],
    ['PRIORITY_UPDATE', frame(frameType.priorityUpdate, 0, 0, Buffer.concat([number(1), Buffer.from('u=1')]))],
    ['unknown frames', frame(0xee, 0, 0, 'x')],
    ['GOAWAY', frame(frameType.goaway, 0, 0, Buffer.alloc(8))],
    ['window updates without data', frame(frameType.windowUpdate, 0, 0, number(1))],
    ['resets of a stream that is gone (CVE-2019-9514)', frame(frameType.rstStream, 0, 1, number(8))],
  ];
  it.each(idle)('a flood of %s', async (_, each) => {
    const client = (await start({ handler: silent })).hello().headers(1, get);
    await harness.until(() => harness.requests.length === 1);
    await flood(
      client,
      repeat(1000, () => each),
      50,
    );
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    await othersAreServed();
  });

  it.each([
    ['empty DATA (CVE-2019-9518)', frame(frameType.data, 0, 1, '')],
    ['DATA that is nothing but padding', frame(frameType.data, flag.padded, 1, Buffer.of(3, 0, 0, 0))],
  ])('a flood of %s', async (_, each) => {
    const client = (await start()).hello().headers(1, post, 0);
    await flood(
      client,
      repeat(1000, () => each),
      50,
    );
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    await othersAreServed();
  });

  it('pings from a client that reads nothing do not pile up (CVE-2019-9512)', async () => {
    const client = (await start({ http2: { idleFrameBurst: 1e9 } })).hello();
    client.socket.pause();
    await flood(
      client,
      repeat(1000, () => frame(frameType.ping, 0, 0, '12345678')),
      500,
    );
    client.socket.resume();
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.refused.map(({ message }) => message)).toEqual([
      'ENHANCE_YOUR_CALM: the peer does not read its replies',
    ]);
    await othersAreServed();
  });

  it('window stall (CVE-2019-9511, -9517): large responses are not produced, and the connection ends', async () => {
    let made = 0;
    const client = await start({
      limits: { writeTimeout: 300 },
      handler(exchange) {
        if (exchange.head.headers.has('x-other')) return echo(exchange);
        let paused = false;
        const body = {
          length: -1,
          start(sink: { chunk(data: Buffer): void }) {
            while (!paused) {
              made += 16_384;
              sink.chunk(Buffer.alloc(16_384));
            }
          },
          pause: () => (paused = true),
          resume() {},
          cancel() {},
        };
        exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, body);
      },
    });
    client.hello([[setting.initialWindowSize, 1]]);
    for (let i = 0; i < 100; i++) client.headers(2 * i + 1, get);
    await harness.until(() => harness.requests.length === 100);
    expect(made).toBeLessThanOrEqual(100 * 80 * 1024);
    await othersAreServed();
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.outcomes.filter((outcome) => outcome.error !== null)).toHaveLength(100);
  });

  it('a window that opens byte by byte does not count as progress', async () => {
    const client = await start({
      limits: { writeTimeout: 200 },
      handler: (exchange) =>
        exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, new BufferBody(Buffer.alloc(100_000))),
    });
    client.hello([[setting.initialWindowSize, 0]]).headers(1, get);
    const drip = setInterval(() => client.window(1, 1), 20);
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    clearInterval(drip);
  });

  it('HPACK bomb (CVE-2016-6581): a field of 4 KB referenced 4,000 times', async () => {
    const client = (await start()).hello();
    const entry = Buffer.concat([
      Buffer.of(0x40, 1),
      Buffer.from('x'),
      // 3,900 = 127 + 3,773
      Buffer.of(0x7f, 0xbd, 0x1d),
      Buffer.alloc(3900, 'a'),
    ]);
    const bomb = Buffer.concat([fieldBlock(get), entry, Buffer.alloc(4000, 0x80 | 62)]);
    client.frame(frameType.headers, flag.endStream | flag.endHeaders, 1, bomb);
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests).toEqual([]);
    await othersAreServed();
  });

  it('cookie crumbs: 10,000 crumbs of one byte are refused', async () => {
    const client = (await start()).hello();
    const crumbs = Buffer.concat([fieldBlock(get), repeat(3000, () => Buffer.of(0x0f, 0x11, 1, 0x61))]);
    client.frame(frameType.headers, flag.endStream | flag.endHeaders, 1, crumbs);
    await client.untilDone(1);
    expect(client.status(1)).toBe(431);
    const more = repeat(10_000, () => Buffer.of(0x0f, 0x11, 1, 0x61));
    client.frame(frameType.headers, flag.endStream, 3, fieldBlock(get));
    for (let at = 0; at < more.length; at += 16_384) {
      const end = at + 16_384 >= more.length ? flag.endHeaders : 0;
      client.frame(frameType.continuation, end, 3, more.subarray(at, at + 16_384));
    }
    await hasReceivedCode(client, errorCode.enhanceYourCalm);
    expect(harness.requests).toEqual([]);
    await othersAreServed();
  });

  it('trailers over the limits are refused, never truncated', async () => {
    const client = (await start()).hello().headers(1, post, 0).data(1, 'x');
    await harness.until(() => harness.exchanges.length === 1);
    client.headers(
      1,
      Array.from({ length: 101 }, (_, i) => [`x-${i}`, 'y'] as const),
    );
    await client.untilDone(1);
    expect([client.status(1), harness.bodies]).toEqual([431, ['error HeadersTooLarge']]);
  });

  it('leaked window: the window of discarded bodies is returned', async () => {
    const client = await start({
      handler: (exchange) => exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, null),
    });
    client.hello();
    // Sends ten times the connection's window to streams that get an early response.
    for (let i = 0; i < 160; i++) {
      const stream = 2 * i + 1;
      client.headers(stream, post, 0).data(stream, Buffer.alloc(16_384)).data(stream, Buffer.alloc(16_384));
      client.data(stream, Buffer.alloc(16_384)).data(stream, Buffer.alloc(16_384), true);
      await client.untilDone(stream);
    }
    const opened = client.of(frameType.windowUpdate, 0).reduce((sum, each) => sum + each.payload.readUInt32BE(0), 0);
    expect(opened).toBeGreaterThan(160 * 65_536 - http2Limits.connectionWindow);
    expect(client.goaway).toBe(-1);
  });

  it('leaked window: the window of padding and of DATA for closed streams is returned too', async () => {
    const client = (await start({ handler: silent })).hello();
    for (let i = 0; i < 150; i++) {
      const stream = 2 * i + 1;
      client.headers(stream, post, 0);
      client.frame(frameType.data, flag.padded, stream, Buffer.concat([Buffer.of(255), Buffer.alloc(16_383)]));
      client.reset(stream);
    }
    client.frame(frameType.ping, 0, 0, '12345678');
    await client.until(() => client.of(frameType.ping, 0).length > 0);
    const opened = client.of(frameType.windowUpdate, 0).reduce((sum, each) => sum + each.payload.readUInt32BE(0), 0);
    expect(opened).toBeGreaterThan(150 * 16_384 - http2Limits.connectionWindow);
  });

  it.each([
    ['DATA beyond the window of a stream', { streamWindow: 65_535, connectionWindow: 1024 * 1024 }],
    ['DATA beyond the window of the connection', { streamWindow: 1024 * 1024, connectionWindow: 65_535 }],
  ])('%s ends the connection', async (_, http2) => {
    const client = (await start({ handler: () => {}, http2 })).hello().headers(1, post, 0);
    for (let i = 0; i < 5; i++) client.data(1, Buffer.alloc(16_384));
    await client.untilOver();
    expect(client.goaway).toBe(errorCode.flowControlError);
  });

  it('an incomplete frame or block times out', async () => {
    const client = (await start({ limits: { headerTimeout: 50 } })).hello();
    // The client must send no acknowledgement in between.
    client.acknowledge = false;
    client.frame(frameType.headers, flag.endStream, 1, fieldBlock(get));
    await client.untilOver();
    const slow = harness
      .http2()
      .hello()
      .raw(Buffer.of(0, 0, 99, frameType.headers));
    await slow.untilOver();
    expect([client.goaway, slow.goaway]).toEqual([errorCode.cancel, errorCode.cancel]);
  });

  it('a long body does not hit that timeout, even if no read ends at a frame boundary', async () => {
    const steady = (await start({ limits: { headerTimeout: 200 } })).hello().headers(1, post, 0);
    await steady.until(() => steady.of(frameType.settings, 0).length === 2);
    const data = frame(frameType.data, 0, 1, 'x'.repeat(100));
    steady.raw(data.subarray(0, 5));
    const slow = harness
      .http2()
      .hello()
      .raw(Buffer.of(0, 0, 99, frameType.headers));
    let sent = 1;
    for (; !slow.over && !steady.over; sent++) {
      steady.raw(Buffer.concat([data.subarray(5), data.subarray(0, 5)]));
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await steady.raw(data.subarray(5)).data(1, '', true).untilDone(1);
    expect(steady.text(1)).toHaveLength(100 * sent);
  });

  it('a DATA frame gets the timeout of a body, and must keep a minimum rate', async () => {
    const limits = { headerTimeout: 200, rateWindow: 300 };
    const steady = (await start({ limits })).hello().headers(1, [...post, ['content-length', '16000']], 0);
    await steady.until(() => steady.of(frameType.settings, 0).length === 2);
    const data = frame(frameType.data, flag.endStream, 1, 'x'.repeat(16_000));
    const slow = harness
      .http2()
      .hello()
      .headers(1, [...post, ['content-length', '16000']], 0);
    await slow.until(() => slow.of(frameType.settings, 0).length === 2);
    slow.raw(data.subarray(0, 20));
    let sent = 0;
    for (; slow.status(1) === 0 && !steady.over; sent += 20) {
      steady.raw(data.subarray(sent, sent + 20));
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await steady.raw(data.subarray(sent)).untilDone(1);
    expect([slow.status(1), steady.status(1)]).toEqual([408, 200]);
  });
});
