// How streams share a connection: no stream blocks another, each gets its share, and backpressure affects only the slow
// stream.

import { afterEach, describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { echo, startHttp1, type Http1Harness, type Http1Options } from '#test/support/harness/http1-harness.ts';
import { PushBody } from '#test/support/harness/upstream-call.ts';
import { get, post, type Fields, type Http2Peer } from '#test/support/clients/http2-peer.ts';
import { flag, frameType, setting } from './frames.ts';

let harness: Http1Harness;
const mega = 1024 * 1024;
const wide: [number, number][] = [[setting.initialWindowSize, 8 * mega]];

afterEach(async () => {
  await harness[Symbol.asyncDispose]();
});

async function start(options: Http1Options = {}): Promise<Http2Peer> {
  harness = await startHttp1({ handler: bySize, ...options });
  return harness.http2();
}

/** Responds to `/<bytes>` with that many bytes. */
function bySize(exchange: Exchange): void {
  if (exchange.body !== null) return echo(exchange);
  const body = new BufferBody(Buffer.alloc(Number(exchange.head.target.slice(1))));
  exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, body);
}

const path = (bytes: number): Fields => get.map(([name, value]) => [name, name === ':path' ? `/${bytes}` : value]);
const bytesOf = (client: Http2Peer, stream: number): number =>
  client.of(frameType.data, stream).reduce((sum, each) => sum + each.payload.length, 0);

describe('streams of one connection', () => {
  it('take turns, frame by frame', async () => {
    const client = (await start()).hello(wide).window(0, 8 * mega);
    for (const stream of [1, 3, 5]) client.headers(stream, path(mega));
    for (const stream of [1, 3, 5]) await client.untilDone(stream);
    const order = client.frames.filter((each) => each.type === frameType.data).map((each) => each.stream);
    // While all three streams have data, none sends twice in a row.
    const middle = order.slice(3, 180);
    expect(middle.filter((stream, i) => stream === middle[i + 1]).length).toBe(0);
  });

  it('share the connection window equally', async () => {
    const client = (await start()).hello(wide);
    for (const stream of [1, 3, 5, 7]) client.headers(stream, path(mega));
    const streams = [1, 3, 5, 7];
    const sum = (): number => streams.reduce((all, stream) => all + bytesOf(client, stream), 0);
    await client.until(() => sum() === 65_535);
    for (let n = 1; n <= 8; n++) {
      client.window(0, 65_536);
      await client.until(() => sum() === 65_535 + n * 65_536);
    }
    const parts = streams.map((stream) => bytesOf(client, stream));
    expect(Math.max(...parts) - Math.min(...parts)).toBeLessThanOrEqual(2 * 16_384);
  });

  it('do not make a small response wait for a large one', async () => {
    const client = (await start())
      .hello(wide)
      .window(0, 64 * mega)
      .headers(1, path(4 * mega));
    await client.until(() => bytesOf(client, 1) > 0);
    await client.headers(3, path(10)).untilDone(3);
    expect(client.done(1)).toBe(false);
    await client.untilDone(1);
  });

  it('are not blocked by a stream whose window is closed', async () => {
    const client = (await start())
      .hello()
      .window(0, 64 * mega)
      .headers(1, path(mega));
    await client.until(() => bytesOf(client, 1) === 65_535);
    await client.headers(3, path(60_000)).untilDone(3);
    expect(bytesOf(client, 1)).toBe(65_535);
    client.window(1, 2 * mega);
    await client.untilDone(1);
  });

  it('receive their bodies while the body of another stream is not read', async () => {
    const client = await start({ handler: (exchange) => (exchange.head.target === '/' ? echo(exchange) : undefined) });
    client
      .hello(wide)
      .window(0, 8 * mega)
      .headers(1, [[':method', 'POST'], ...path(0).slice(1)], 0);
    // Fills the window of the stream.
    for (let i = 0; i < 16; i++) client.data(1, Buffer.alloc(16_384));
    client.headers(3, post, 0);
    for (let i = 0; i < 32; i++) client.data(3, Buffer.alloc(16_384, 'b'));
    await client.data(3, '', true).untilDone(3);
    expect(bytesOf(client, 3)).toBe(32 * 16_384);
    expect(client.of(frameType.windowUpdate, 1)).toEqual([]);
  });

  it('follow a change of the initial window size while open, even to below zero (9113 6.9.2)', async () => {
    const client = (await start()).hello([[setting.initialWindowSize, 30_000]]).headers(1, path(100_000));
    await client.until(() => bytesOf(client, 1) === 30_000);
    client.settings([[setting.initialWindowSize, 10_000]]).window(1, 15_000);
    client.frame(frameType.ping, 0, 0, '12345678');
    await client.until(() => client.of(frameType.ping, 0).length === 1);
    // 30,000 sent, 25,000 allowed.
    expect(bytesOf(client, 1)).toBe(30_000);
    client.settings([[setting.initialWindowSize, 30_000]]);
    await client.until(() => bytesOf(client, 1) === 45_000);
  });

  it('get window updates in batches, not for each frame', async () => {
    const client = (await start())
      .hello(wide)
      .window(0, 64 * mega)
      .headers(1, post, 0);
    for (let i = 0; i < 60; i++) client.data(1, Buffer.alloc(16_384));
    await client.data(1, '', true).untilDone(1);
    expect(client.of(frameType.windowUpdate, 1).length).toBeLessThanOrEqual(7);
    expect(client.of(frameType.windowUpdate, 0).length).toBeLessThanOrEqual(3);
  });

  it('send all responses of one turn in one write', async () => {
    const client = (await start()).hello();
    let reads = 0;
    client.socket.on('data', () => reads++);
    await client.until(() => client.of(frameType.settings, 0).length === 2);
    const before = reads;
    client.socket.cork();
    for (let i = 0; i < 15; i++) client.headers(2 * i + 1, path(10));
    client.socket.uncork();
    await client.until(() => client.done(29));
    expect(reads - before).toBeLessThanOrEqual(2);
  });

  it('copy the thousands of small chunks of a response to their own buffer while the client does not read', async () => {
    const bodies: PushBody[] = [];
    let returned = 0;
    const handler = (exchange: Exchange): void => {
      const body = Object.assign(new PushBody(), {
        recycle: () => {
          returned++;
        },
      });
      bodies.push(body);
      exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, body);
    };
    const client = (await start({ handler })).hello([[setting.initialWindowSize, 0]]).headers(1, get);
    await client.until(() => bodies.length > 0);
    for (let i = 0; i < 1000; i++) bodies[0]?.push(String(i % 10));
    // All but the first few chunks have been recycled.
    expect(returned).toBeGreaterThan(990);
    bodies[0]?.end();
    await client.window(1, 1000).untilDone(1);
    expect(client.text(1)).toBe('0123456789'.repeat(100));
  });

  it('hold a body of thousands of small chunks in little memory', async () => {
    const client = await start({ handler: () => {} });
    client.hello().headers(1, post, 0);
    for (let i = 0; i < 20; i++)
      client.raw(Buffer.concat(Array.from({ length: 500 }, () => Buffer.from('000001000000000001aa', 'hex'))));
    client.frame(frameType.ping, 0, 0, '12345678');
    await client.until(() => client.of(frameType.ping, 0).length === 1);
    let chunks = 0;
    let size = 0;
    harness.exchanges[0]?.body?.start({
      chunk(data) {
        chunks++;
        size += data.length;
      },
      end() {},
      error() {},
    });
    expect([size, chunks]).toEqual([10_000, 3]);
    expect(client.goaway).toBe(-1);
    client.headers(3, get, flag.endStream);
    await harness.until(() => harness.requests.length === 2);
  });

  it('yield to other connections after a few requests, and are still answered', async () => {
    let came = 0;
    let atOnce = 0;
    const handler = (exchange: Exchange): void => {
      if (++came === 1) setImmediate(() => (atOnce = came));
      bySize(exchange);
    };
    const client = (await start({ handler })).hello();
    await client.until(() => client.of(frameType.settings, 0).length === 2);
    client.socket.cork();
    for (let i = 0; i < 90; i++) client.headers(2 * i + 1, path(i));
    client.socket.uncork();
    for (let i = 0; i < 90; i++) await client.untilDone(2 * i + 1);
    expect(atOnce).toBe(16);
    for (let i = 0; i < 90; i++) expect(bytesOf(client, 2 * i + 1)).toBe(i);
  });
});
