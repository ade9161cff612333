import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { onceBack, pauseUntilBack } from '../back-off.ts';
import { ApiError, type ApiRequest } from './client.ts';
import { createReach } from './reach.ts';
import { keepReach, reachTimes } from './reach-keeper.ts';
import { createServerClock } from './server-clock.ts';

/** An API server whose responses the test controls, and the code that monitors it. */
class World implements Disposable {
  readonly clock = new FakeClock();
  readonly reach = createReach(this.clock);
  readonly lines: string[] = [];
  /** The result of probes: null for success, undefined for no response at all. */
  answer: Error | null | undefined = null;
  probes = 0;
  private readonly keeper: Disposable;

  constructor() {
    const serverClock = createServerClock(() => 0);
    const client = { reach: this.reach, serverClock, stream: (request: ApiRequest) => this.probe(request) };
    const log = logTo((_level, { reason }, message) => {
      this.lines.push(typeof reason === 'string' ? `${message}: ${reason}` : message);
    });
    this.keeper = keepReach({ client, clock: this.clock, random: () => 0, log });
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 100) {
      this.clock.advance(Math.min(left, 100));
      await settle();
    }
  }

  /** Reports that an unrelated request failed. */
  async fail(error: Error): Promise<void> {
    this.reach.failed(error);
    await settle();
  }

  /** Waits like a list-watch that has failed often. */
  waiting(ms: number, random: number): { over: boolean } {
    const state = { over: false };
    const { clock, reach } = this;
    const { signal } = new AbortController();
    void pauseUntilBack(ms, { clock, reach, random: () => random, signal }).then(() => (state.over = true));
    return state;
  }

  [Symbol.dispose](): void {
    this.keeper[Symbol.dispose]();
  }

  private async probe({ signal }: ApiRequest): Promise<void> {
    this.probes++;
    if (this.answer === undefined) {
      await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason as Error)));
    }
    if (this.answer == null) return this.reach.answered();
    if (this.answer instanceof ApiError && this.answer.status >= 500) this.reach.faltered(this.answer);
    else if (!(this.answer instanceof ApiError)) this.reach.failed(this.answer);
    throw this.answer;
  }
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
}

const refused = new Error('connect ECONNREFUSED 127.0.0.1:6443');
const away =
  'the Kubernetes API is unreachable; keeping the last known objects and retrying: connect ECONNREFUSED 127.0.0.1:6443';
const back = 'the Kubernetes API is reachable again';

describe('an API server', () => {
  it('is probed after a request fails, and nothing is logged if it responds', async () => {
    using world = new World();
    await world.fail(refused);
    expect([world.probes, world.reach.state, world.lines]).toEqual([1, 'reached', []]);
    await world.pass(60_000);
    expect(world.probes).toBe(1);
  });

  it('is not considered down if it fails once more and then responds', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    world.answer = null;
    await world.pass(2_000);
    expect([world.probes, world.reach.state, world.lines]).toEqual([2, 'reached', []]);
  });

  it('is logged once as down and once as recovered, however many requests fail', async () => {
    using world = new World();
    world.answer = refused;
    for (let n = 0; n < 20; n++) await world.fail(refused);
    await world.pass(60_000);
    await world.fail(refused);
    expect(world.lines).toEqual([away]);
    world.answer = null;
    await world.pass(2_000);
    expect([world.lines, world.reach.state, world.reach.outages]).toEqual([[away, back], 'reached', 1]);
  });

  it('is probed every one to two seconds while it is down, however long that lasts', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    await world.pass(2_000);
    const before = world.probes;
    await world.pass(600_000);
    expect(world.probes - before).toBeGreaterThanOrEqual(300);
    expect(world.probes - before).toBeLessThanOrEqual(600);
  });

  it('is probed at once if it fails again right after recovering, without waiting out the last delay', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    await world.pass(2_000);
    world.reach.answered();
    await settle();
    const before = world.probes;
    await world.fail(refused);
    expect(world.probes).toBe(before + 1);
    await world.pass(300);
    expect([world.reach.state, world.reach.outages]).toEqual(['away', 2]);
  });

  it('is also considered down if it does not respond at all', async () => {
    using world = new World();
    world.answer = undefined;
    await world.fail(refused);
    await world.pass(2 * reachTimes.answer + 1_000);
    expect(world.reach.state).toBe('away');
  });

  it('is not considered down if it reports not ready but answers other requests, as when only the etcd for Events is down', async () => {
    using world = new World();
    world.answer = new ApiError(500, { message: 'readyz check failed' });
    for (let turn = 0; turn < 20; turn++) {
      await world.fail(new ApiError(500, {}));
      // The polling interval of a Lease.
      await world.pass(4_400);
      world.reach.answered();
    }
    expect([world.reach.outages, world.lines]).toEqual([0, []]);
    await world.fail(new ApiError(500, {}));
    await world.pass(7_000);
    expect([world.reach.state, world.lines.length]).toEqual(['away', 1]);
  });

  it('has not recovered if it forbids everything just after starting, unless it keeps doing so', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    await world.pass(2_000);
    world.answer = new ApiError(403, {});
    await world.pass(2_000);
    expect(world.reach.state).toBe('away');
    await world.pass(4_000);
    expect(world.reach.state).toBe('reached');
  });

  it('has recovered as soon as any request gets a response', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    await world.pass(2_000);
    world.reach.answered();
    expect([world.reach.state, world.lines]).toEqual(['reached', [away, back]]);
  });
});

describe('a caller that waits for the API server', () => {
  it('is woken only after the recovery, at a different moment from other callers', async () => {
    using world = new World();
    world.answer = refused;
    await world.fail(refused);
    const [first, second] = [world.waiting(30_000, 0.2), world.waiting(30_000, 0.9)];
    await world.pass(5_000);
    expect([first.over, second.over]).toEqual([false, false]);
    world.reach.answered();
    await settle();
    await world.pass(100);
    expect([first.over, second.over]).toEqual([true, false]);
    await world.pass(400);
    expect([first.over, second.over]).toEqual([true, true]);
  });

  it('keeps waiting after a failure that was no outage, so that one failing kind is not retried constantly', async () => {
    using world = new World();
    const waits = world.waiting(30_000, 0);
    await world.fail(new ApiError(500, {}));
    await world.pass(5_000);
    expect([world.reach.state, waits.over]).toEqual(['reached', false]);
  });

  it('is called once, and not after its wait has ended', async () => {
    using world = new World();
    let calls = 0;
    const stop = onceBack(() => calls++, { clock: world.clock, random: () => 1, reach: world.reach });
    for (const wanted of [1, 1]) {
      world.answer = refused;
      await world.fail(refused);
      await world.pass(2_000);
      world.reach.answered();
      await settle();
      await world.pass(1_000);
      expect(calls).toBe(wanted);
      stop();
    }
  });
});

describe('connections that were silent', () => {
  it('are distrusted after an outage, or after two seconds of doubt', async () => {
    using world = new World();
    const reported: number[] = [];
    world.reach.onSilence((since) => void reported.push(since));
    await world.fail(refused);
    expect(reported).toEqual([]);
    world.answer = undefined;
    const since = world.clock.now();
    await world.fail(refused);
    await world.pass(2_500);
    world.reach.answered();
    expect(reported).toEqual([since]);
  });

  it('are distrusted from the start of an unanswered request, if no other request got a response meanwhile', async () => {
    using world = new World();
    const reported: number[] = [];
    world.reach.onSilence((since) => void reported.push(since));
    const { clock, reach } = world;
    reach.answered();
    await world.pass(10_000);
    const begun = clock.now();
    await world.pass(5_000);
    reach.failed(refused, begun);
    await settle();
    expect(reported).toEqual([begun]);
    const slow = clock.now();
    await world.pass(3_000);
    reach.answered();
    await world.pass(2_000);
    reach.failed(refused, slow);
    await settle();
    expect([reported, reach.state]).toEqual([[begun], 'reached']);
  });
});
