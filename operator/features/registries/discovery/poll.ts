import type { Watch } from './driver.ts';
import type { Transport } from './transport.ts';

/** Runs `round` now and after each interval, until `signal` aborts. A newly named service is polled at once. */
export async function poll(
  transport: Transport,
  watch: Watch,
  round: () => Promise<void>,
  signal = transport.signal,
): Promise<void> {
  let changed = new AbortController();
  watch.onServices(() => changed.abort());
  while (!signal.aborted) {
    changed = new AbortController();
    await round();
    await transport.pause(transport.syncIntervalMs, AbortSignal.any([changed.signal, signal]));
  }
}
