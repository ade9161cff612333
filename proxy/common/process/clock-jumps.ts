// Notices when the time of day is set. Durations and rates use the monotonic clock, but the times in logs and traces jump,
// and so does the validity of certificates and tokens. A machine that wakes from sleep also shows a jump forward.

import { systemClock, type Clock } from './clock.ts';
import type { Log } from './log.ts';
import type { Metrics } from './metrics/metrics.ts';
import { Throttle } from '../primitives/throttle.ts';

interface ClockJumpDeps {
  readonly clock?: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock?: () => number;
  readonly metrics: Pick<Metrics, 'counter'>;
  readonly log: Pick<Log, 'warn'>;
}

const checkMs = 5_000;
/** NTP slews the clock by a few milliseconds between two checks. */
const jumpMs = 1_000;
const logMs = 60_000;

export function watchClockJumps(deps: ClockJumpDeps): Disposable {
  const { clock = systemClock, wallClock = Date.now, metrics, log } = deps;
  const jumps = { forward: 0, backward: 0 };
  let offset = wallClock() - clock.now();
  const logThrottle = new Throttle(logMs);
  const check = (): void => {
    const [before, wall, now] = [clock.now(), wallClock(), clock.now()];
    // A pause of the process between the readings would look like a jump.
    if (now - before > jumpMs / 10) return;
    const step = wall - now - offset;
    offset += step;
    if (Math.abs(step) < jumpMs) return;
    jumps[step > 0 ? 'forward' : 'backward']++;
    if (!logThrottle.allows(now)) return;
    log.warn({ seconds: Math.round(step / 1000) }, 'the system clock has jumped');
  };
  const tick = (): void => {
    check();
    cancel = clock.timer(checkMs, tick);
  };
  let cancel = clock.timer(checkMs, tick);
  metrics.counter(
    { name: 'easegress_clock_jumps_total', help: 'Times that the system clock jumped by a second or more.' },
    () => Object.entries(jumps).map(([direction, count]) => [{ direction }, count]),
  );
  return { [Symbol.dispose]: () => cancel() };
}
