// The clock for the lifetimes of sessions, wills and messages. It begins at the time of day, but does not follow when
// that is set. Times are converted where they leave the process: in a file, or in a list of sessions.

import type { Clock } from '#proxy/common/process/clock.ts';

/** Milliseconds. */
export function steadyNow(): number {
  return Math.floor(performance.timeOrigin + performance.now());
}

/** Its timers do not keep the process alive. */
export const steadyClock: Clock = {
  now: steadyNow,
  timer(ms, run) {
    const timer = setTimeout(run, ms).unref();
    return () => clearTimeout(timer);
  },
};

/** How many milliseconds the wall clock is ahead of the steady clock. Less than a second counts as none. */
export function wallClockLead(): number {
  const lead = Date.now() - steadyNow();
  return Math.abs(lead) < 1000 ? 0 : lead;
}

/** Converts an optional time to a clock that is `lead` milliseconds ahead. */
export function shifted(time: number | null | undefined, lead: number): number | undefined {
  return time === undefined || time === null ? undefined : time + lead;
}
