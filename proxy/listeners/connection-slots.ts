// Counts the connections of a port over all threads.

import type { ListenerOptions } from './listener-options.ts';

type Counts = Pick<ListenerOptions, 'connections' | 'share'>;

/** Returns false if the port has `max` connections. */
export function takeSlot({ connections, share }: Counts, max: number): boolean {
  if (Atomics.add(connections, 0, 1) >= max) {
    Atomics.sub(connections, 0, 1);
    return false;
  }
  if (share !== undefined) Atomics.add(connections, share, 1);
  return true;
}

export function releaseSlot({ connections, share }: Counts): void {
  Atomics.sub(connections, 0, 1);
  if (share !== undefined) Atomics.sub(connections, share, 1);
}
