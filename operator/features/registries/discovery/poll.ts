import type { Watch } from './driver.ts';
import type { Link } from './link.ts';

/** Runs `round` now and after each interval, until `signal` aborts. A newly named service is polled at once. */
export async function poll(link: Link, watch: Watch, round: () => Promise<void>, signal = link.signal): Promise<void> {
  let changed = new AbortController();
  watch.onServices(() => changed.abort());
  while (!signal.aborted) {
    changed = new AbortController();
    await round();
    await link.pause(link.syncIntervalMs, AbortSignal.any([changed.signal, signal]));
  }
}
