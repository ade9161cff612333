import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { createBodyBuffer, followFreeSpace, openBodySpace } from '#proxy/runtime/threads/body-buffer.ts';
import { Draw } from '#test/conformance/http/draw.ts';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { bodyBufferLimits, BodyReservation } from './body-space.ts';
import { BodyCollector } from './collector.ts';
import { StoredBody } from './stored-body.ts';

const mebibyte = 1024 * 1024;
const folder = mkdtempSync(join(tmpdir(), 'easegress-collector-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Two data threads with 4 MiB, of which a client may use 1 and a namespace 2. */
function setUp(bodyBufferDir = folder) {
  const shared = createBodyBuffer({ bodyBufferDir, bodyBufferSize: 4 * mebibyte }, 2);
  const clock = new FakeClock();
  const warnings: string[] = [];
  const deps = {
    now: clock.now,
    timer: clock.timer,
    log: { warn: (_: unknown, text: string) => void warnings.push(text) },
  };
  const buffer = { space: openBodySpace(shared, 0, deps), namespace: 'shop' };
  const collect = (source: Body) => {
    const collector = new BodyCollector(source, buffer, '192.0.2.1');
    return { collector, outcome: new Promise<Body | ProxyError>((resolve) => collector.begin(resolve)) };
  };
  const isFree = (): boolean => new BodyReservation(buffer, '192.0.2.1').couldHold(mebibyte);
  return { clock, warnings, buffer, other: openBodySpace(shared, 1, deps), collect, isFree };
}

/** Sends its data in pieces of random size. Like some real sources, it may deliver once more after a pause. */
class Upload implements Body {
  readonly length: number;
  private rest: Buffer;
  private readonly draw: Draw;
  private sink: BodySink | null = null;
  private isPaused = false;

  constructor(data: Buffer, hasLength: boolean, draw: Draw) {
    this.length = hasLength ? data.length : -1;
    this.rest = data;
    this.draw = draw;
  }

  start(sink: BodySink): void {
    this.sink = sink;
    this.resume();
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    while (!this.isPaused && this.sink !== null) this.deliver();
    if (this.draw.below(2) === 0) this.deliver();
  }

  cancel(): void {
    this.sink = null;
  }

  private deliver(): void {
    const { sink } = this;
    const data = this.rest.subarray(0, 1 + this.draw.below(this.draw.pick([100, 70_000])));
    this.rest = this.rest.subarray(data.length);
    if (data.length > 0) return sink?.chunk(data);
    this.sink = null;
    sink?.end(null);
  }
}

/** Pauses after each chunk, and returns the buffers as a socket does. */
function readSlowly(body: Body): Promise<Buffer> {
  const chunks: Buffer[] = [];
  return new Promise((resolve, reject) =>
    body.start({
      chunk(data) {
        chunks.push(Buffer.from(data));
        body.recycle?.(data);
        body.pause();
        setImmediate(() => body.resume());
      },
      end: () => resolve(Buffer.concat(chunks)),
      error: reject,
    }),
  );
}

function openFiles(): string[] {
  if (process.platform !== 'linux') return [];
  return readdirSync('/proc/self/fd', { withFileTypes: true }).flatMap(({ parentPath, name }) => {
    try {
      return [readlinkSync(join(parentPath, name))].filter((target) => target.startsWith(folder));
    } catch {
      // The descriptor of the listing itself is closed by now.
      return [];
    }
  });
}

describe.each([
  ['a writable folder', folder],
  ['a missing folder', join(folder, 'missing')],
])('with %s', (_, dir) => {
  it('a body arrives whole or is refused, and frees its memory, its space and its file', async () => {
    const draw = new Draw(74);
    const { collect, warnings, isFree, buffer } = setUp(dir);
    const isWritable = dir === folder;
    const memoryBefore = memoryBudget.bodies;
    for (let round = 0; round < 40; round++) {
      const data = randomBytes(draw.pick([0, 65_536, 65_537, 300_000, 1_300_000]));
      const hasLength = draw.below(2) === 0;
      const { collector, outcome } = collect(new Upload(data, hasLength, draw));
      const body = await outcome;
      if (body instanceof ProxyError) {
        expect([body.status, isWritable, hasLength, data.length]).toEqual([503, true, false, 1_300_000]);
      } else {
        if (isWritable || hasLength || data.length <= 65_536) expect(body.length).toBe(data.length);
        const reading = readSlowly(body);
        // The response may start while the server is still reading.
        collector.release(null);
        expect((await reading).equals(data)).toBe(true);
      }
      collector.release(null);
      await expect.poll(isFree, { interval: 1 }).toBe(true);
    }
    expect([openFiles(), memoryBudget.bodies]).toEqual([[], memoryBefore]);
    expect(buffer.space.deps.counts.all.hasRoom('', 16)).toBe(true);
    expect(warnings).toHaveLength(isWritable ? 0 : 1);
  });
});

it('a body with a length streams on if others fill the space while it is being collected', async () => {
  const { collect, buffer } = setUp();
  const data = randomBytes(900_000);
  const { outcome } = collect(new Upload(data, true, new Draw(1)));
  expect(new BodyReservation(buffer, '192.0.2.1').growTo(mebibyte / 2)).toBe(true);
  const body = await outcome;
  expect(body).not.toBeInstanceOf(StoredBody);
  expect(!(body instanceof ProxyError) && (await readSlowly(body)).equals(data)).toBe(true);
});

it('clients and namespaces have their shares over all threads', () => {
  const { buffer, other } = setUp();
  const takes = (namespace: string, client: string, space = buffer.space): boolean =>
    new BodyReservation({ space, namespace }, client).growTo(mebibyte);
  expect([takes('a', '2001:db8::1'), takes('b', '2001:db8::2', other)]).toEqual([true, false]);
  expect([takes('a', '192.0.2.2', other), takes('a', '192.0.2.3')]).toEqual([true, false]);
  expect([takes('b', '192.0.2.3'), takes('c', '192.0.2.4'), takes('d', '192.0.2.5')]).toEqual([true, true, false]);
});

it('the default space grows when a disk that was full has room again', async () => {
  const shared = createBodyBuffer({ bodyBufferDir: folder }, 1);
  const space = openBodySpace(shared, 0, setUp().buffer.space.deps);
  const hasRoom = (): boolean => new BodyReservation({ space, namespace: 'shop' }, '192.0.2.1').couldHold(mebibyte);
  shared.capacity[0] = 0;
  expect(hasRoom()).toBe(false);
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const following = followFreeSpace(shared);
  vi.advanceTimersToNextTimer();
  following[Symbol.dispose]();
  vi.useRealTimers();
  await expect.poll(hasRoom, { interval: 1 }).toBe(true);
});

it('a small body goes to a file while its client is short of memory', async () => {
  const source = Object.assign(new BodyProbe(), { account: { over: true, addBody() {} } });
  const { collector, outcome } = setUp().collect(source);
  source.push('small');
  source.sink?.end(null);
  expect(await outcome).toMatchObject({ length: 5, tail: [] });
  collector.release(null);
});

it('an abort during a write closes the file', async () => {
  const { collect, isFree } = setUp();
  const source = new BodyProbe();
  const { collector } = collect(source);
  source.push('x'.repeat(100_000));
  collector.release(new ProxyError('ClientAbort', 'gone'));
  await expect.poll(isFree, { interval: 1 }).toBe(true);
  expect([source.cancels, openFiles()]).toEqual([1, []]);
});

it('a write that takes too long gives 503', async () => {
  const { collect, clock } = setUp();
  const source = new BodyProbe();
  const { outcome } = collect(source);
  source.push('x'.repeat(100_000));
  clock.advance(bodyBufferLimits.writeMs);
  expect(await outcome).toMatchObject({ status: 503 });
});
