import { afterEach, describe, expect, it, vi } from 'vitest';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { type Http2Peer, post } from '#test/support/clients/http2-peer.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { startHttp1 } from '#test/support/harness/http1-harness.ts';
import { Answer, ask, makeRequest } from '#test/support/harness/upstream-call.ts';
import { fc } from '#test/support/property.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { uint32 } from './frame-reader.ts';
import { defaultFrameSize, defaultWindow, flag, frameType } from './frames.ts';
import { threadGrowth } from './growing-windows.ts';
import { http2Limits } from './limits.ts';
import { ReceiveWindows, type ReceivingStream } from './receive-windows.ts';

const { streamWindow, connectionWindow, maxWindowGrowth } = http2Limits;
const mib = 2 ** 20;

afterEach(() => {
  Object.assign(memoryBudget, { limit: Infinity, share: Infinity, bodies: 0 });
  vi.restoreAllMocks();
});

/** `credit` is the window as the peer counts it, and `held` the data that waits for the reader. */
type Transfer = ReceivingStream & { credit: number; held: number };

/** A simulated connection whose peer sends all that it may. */
class Link implements Disposable {
  time = 0;
  credit = connectionWindow;
  readonly streams = new Map<number, Transfer>();
  readonly windows: ReceiveWindows = new ReceiveWindows(this, http2Limits);
  private readonly roundTripMs: number;

  constructor(roundTripMs = 200) {
    this.time = this.roundTripMs = roundTripMs;
    this.windows.onSettingsAck();
  }

  now(): number {
    return this.time;
  }

  sendWindowUpdate(id: number, increment: number): void {
    if (!Number.isInteger(increment) || increment <= 0) throw new Error(`invalid increment ${increment}`);
    (id === 0 ? this : this.stream(id)).credit += increment;
  }

  stream(id: number): Transfer {
    const opened = { id, receiveWindow: streamWindow, unannounced: 0, growth: null, credit: streamWindow, held: 0 };
    const stream = this.streams.get(id) ?? opened;
    this.streams.set(id, stream);
    return stream;
  }

  /** The peer sends, and then the reader takes up to `maxRead` bytes. Returns the bytes sent. */
  transfer(id: number, maxRead = Infinity): number {
    const stream = this.stream(id);
    const sent = Math.min(stream.credit, this.credit);
    this.credit -= sent;
    stream.credit -= sent;
    stream.receiveWindow -= sent;
    stream.held += sent;
    if (!this.windows.spend(sent) || stream.receiveWindow < 0) throw new Error('a correct peer was refused');
    for (let left = Math.min(maxRead, stream.held); left > 0; left -= defaultFrameSize) {
      const bytes = Math.min(left, defaultFrameSize);
      stream.held -= bytes;
      this.windows.consumed(stream, bytes, true);
    }
    return sent;
  }

  /** Returns the size of the stream's window after that many round trips. */
  run(id: number, roundTrips: number, maxRead = Infinity): number {
    for (let trip = 0; trip < roundTrips; trip++, this.time += this.roundTripMs) this.transfer(id, maxRead);
    return sizeOf(this.stream(id));
  }

  reset(id: number): void {
    this.windows.release(this.stream(id));
    this.windows.refund(this.stream(id).held);
    this.streams.delete(id);
  }

  [Symbol.dispose](): void {
    for (const id of this.streams.keys()) this.reset(id);
    this.windows.releaseOwnGrowth();
  }
}

const sizeOf = ({ credit, held, unannounced }: Transfer): number => credit + held + unannounced;

describe('the receive window of a stream', () => {
  it.each([
    ['grows to its limit for a distant peer and a fast reader', 200, Infinity, streamWindow + maxWindowGrowth / 2],
    ['does not grow for a peer nearby', 1, Infinity, streamWindow],
    ['does not grow for a slow reader', 200, 50_000, streamWindow],
    ['does not grow for a stalled reader', 200, 0, streamWindow],
  ])('%s', (_, roundTripMs, maxRead, size) => {
    using link = new Link(roundTripMs);
    expect(link.run(1, 4, maxRead)).toBe(size);
  });

  it('shrinks when its reader slows down', () => {
    using link = new Link();
    link.run(1, 4);
    expect(link.run(1, 200, 50_000)).toBe(streamWindow);
  });

  it('shrinks when half of the memory budget is in use', () => {
    using link = new Link();
    link.run(1, 4);
    Object.assign(memoryBudget, { limit: 256 * mib, bodies: 129 * mib });
    expect(link.run(1, 2)).toBe(streamWindow);
  });

  it('grows beside a stream that has stalled with the largest window', () => {
    using link = new Link();
    link.run(1, 4);
    link.run(1, 1, 0);
    expect(link.run(3, 4)).toBe(streamWindow + maxWindowGrowth / 4);
  });
});

describe('the receive window of a connection', () => {
  it('keeps reopening while stalled streams hold more than half of it', () => {
    using link = new Link(1);
    for (const id of [1, 3, 5]) link.transfer(id, 0);
    for (let trip = 0; trip < 10; trip++) expect(link.transfer(7)).toBeGreaterThan(0);
  });

  it('grows for many short streams, and frees that growth when it is idle', () => {
    using link = new Link();
    for (let id = 1; id <= 4; id++) {
      link.transfer(id);
      link.reset(id);
    }
    expect(link.credit).toBeGreaterThan(3 * connectionWindow);
    link.windows.sweep(link.time + 3000);
    expect(threadGrowth.bytes).toBe(0);
  });
});

it('any order of reads, stalls and resets stays within the budget, and loses no credit', async () => {
  const step = fc.record({
    connection: fc.nat(2),
    id: fc.integer({ min: 1, max: 6 }),
    action: fc.oneof(fc.constantFrom(0, Infinity, Infinity, 'reset' as const), fc.nat(mib)),
    ms: fc.constantFrom(0, 0, 30, 200, 3000),
  });
  const steps = fc.array(step, { minLength: 30, maxLength: 80 });
  await fc.assert(
    fc.property(fc.integer({ min: mib, max: 64 * mib }), steps, (share, all) => {
      Object.assign(memoryBudget, { limit: 4 * share, share });
      using open = new DisposableStack();
      const links = [20, 200, 200].map((ms) => open.use(new Link(ms)));
      for (const { connection, id, action, ms } of all) {
        const link = links[connection] as Link;
        link.windows.sweep((link.time += ms));
        if (action === 'reset') link.reset(id);
        else link.transfer(id, action);
        const streams = links.flatMap((each) => [...each.streams.values()]);
        const granted = streams.reduce((sum, { credit, held }) => sum + Math.max(0, credit + held - streamWindow), 0);
        expect(granted).toBeLessThanOrEqual(threadGrowth.bytes);
        expect(threadGrowth.bytes).toBeLessThanOrEqual(share / 2);
        expect(link.credit).toBeLessThanOrEqual(connectionWindow + maxWindowGrowth);
        expect(streams.every((each) => sizeOf(each) === streamWindow + (each.growth?.bytes ?? 0))).toBe(true);
      }
      open.dispose();
      expect(threadGrowth.bytes).toBe(0);
      for (const { credit } of links) expect(credit).toBeGreaterThanOrEqual(connectionWindow / 2);
    }),
    { numRuns: 60 },
  );
});

describe('4 MiB from a peer that is 200 ms away', () => {
  /** Sends on stream 1 as fast as the windows allow, with a clock that only round trips advance. */
  async function countRoundTrips(peer: Http2Peer): Promise<number> {
    const granted = (id: number, initial: number): number =>
      peer.of(frameType.windowUpdate, id).reduce((sum, { payload }) => sum + uint32(payload, 0), initial);
    let trips = 0;
    for (let sent = 0; sent < 4 * mib && trips < 50;) {
      vi.mocked(performance).now.mockReturnValue(performance.now() + 200);
      if (trips++ === 0) peer.frame(frameType.settings, flag.ack, 0);
      const allowed = Math.min(4 * mib, granted(0, defaultWindow), granted(1, streamWindow));
      for (; sent + defaultFrameSize <= allowed; sent += defaultFrameSize) peer.data(1, Buffer.alloc(defaultFrameSize));
      await peer.frame(frameType.ping, 0, 0, '12345678').until(() => peer.of(frameType.ping, 0).length === trips);
    }
    return trips;
  }

  async function expectGrowthUntilClosed(peer: Http2Peer): Promise<void> {
    expect(await countRoundTrips(peer)).toBeLessThanOrEqual(4);
    expect(threadGrowth.bytes).toBeGreaterThan(0);
    await peer[Symbol.asyncDispose]();
    await expect.poll(() => threadGrowth.bytes, { timeout: 10_000 }).toBe(0);
  }

  it('take at most four round trips as an upload', async () => {
    vi.spyOn(performance, 'now').mockReturnValue(1000);
    await using harness = await startHttp1({ handler: ({ body }) => body?.start(new Answer()) });
    const client = harness.http2();
    client.acknowledge = false;
    client.hello().headers(1, post, 0);
    await expectGrowthUntilClosed(await client.until(() => client.of(frameType.windowUpdate, 0).length > 0));
  });

  it('take at most four round trips as a response', async () => {
    vi.spyOn(performance, 'now').mockReturnValue(1000);
    await using origin = await Http2Origin.start((peer) => (peer.settings().acknowledge = false));
    using upstreams = new TestUpstreams();
    void ask(
      upstreams.create(upstreamContentOf({ servers: [{ port: origin.port, protocol: 'http2' }] })),
      makeRequest(),
    );
    const server = await origin.request(0, 1);
    await expectGrowthUntilClosed(server.headers(1, [[':status', '200']], 0));
  });
});
