// A coarse clock for all connections of a thread. Deadlines are numbers that are checked four times per second, which is
// cheaper than a timer per request. The Date field is rendered once per second. The clock only runs while it has watchers.

import { containBug } from '#proxy/common/process/contain.ts';

export const tickMs = 250;

/** An object with deadlines. `now` is in monotonic milliseconds. */
export interface Swept {
  sweep(now: number): void;
}

const watchers = new Set<Swept>();
let interval: NodeJS.Timeout | null = null;
let second = -1;

/** Read-only outside of this file. `now` may be one tick old. `date` is a complete header line. */
export const clock = { now: 0, date: '' };

/** A deadline in `ms` milliseconds, which never expires early. 0 means none. */
export function deadlineIn(ms: number): number {
  return ms === 0 ? 0 : clock.now + ms + tickMs;
}

export function watchClock(watcher: Swept): void {
  watchers.add(watcher);
  if (interval !== null) return;
  update();
  interval = setInterval(tick, tickMs);
  interval.unref();
}

export function unwatchClock(watcher: Swept): void {
  watchers.delete(watcher);
  if (watchers.size > 0 || interval === null) return;
  clearInterval(interval);
  interval = null;
}

function tick(): void {
  update();
  for (const watcher of watchers) {
    try {
      watcher.sweep(clock.now);
    } catch (error) {
      containBug({ work: 'feature' }, error);
    }
  }
}

function update(): void {
  clock.now = performance.now();
  const wall = Date.now();
  const next = Math.floor(wall / 1000);
  if (next === second) return;
  second = next;
  clock.date = `Date: ${new Date(wall).toUTCString()}\r\n`;
}
