import { expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { WatchIdleTimeout, stallMs } from './watch-idle-timeout.ts';

/** Time passes and no timer runs, as while the process is stopped. */
class StoppableClock {
  private readonly inner = new FakeClock();
  private stopped = 0;
  readonly now = (): number => this.inner.now() + this.stopped;
  readonly timer = this.inner.timer;

  advance(ms: number): void {
    this.inner.advance(ms);
  }

  standStill(ms: number): void {
    this.stopped += ms;
  }
}

function start(): { clock: StoppableClock; silence: WatchIdleTimeout } {
  const clock = new StoppableClock();
  return { clock, silence: new WatchIdleTimeout(clock, new AbortController().signal) };
}

it('a watch ends 90 s after it last received data', () => {
  const { clock, silence } = start();
  clock.advance(stallMs - 1);
  silence.broken();
  clock.advance(stallMs - 1);
  expect(silence.signal.aborted).toBe(false);
  clock.advance(1);
  expect([silence.signal.aborted, silence.tooLong]).toEqual([true, true]);
});

it('a watch in a suspended process continues if data arrived meanwhile, and ends otherwise', () => {
  for (const came of [true, false]) {
    const { clock, silence } = start();
    clock.standStill(stallMs * 2);
    clock.advance(stallMs);
    expect(silence.signal.aborted).toBe(false);
    if (came) silence.broken();
    clock.advance(5_000);
    expect(silence.signal.aborted).toBe(!came);
  }
});
