// Proxies whose session ended recently. Their stats disappear with them, so without this list a crashed proxy would
// leave no trace. Each replica answers from its own list, which may include proxies that have since reconnected.

import { z } from 'zod';
import { evictOldest } from '#proxy/common/primitives/collections.ts';

export const departuresQuestion = 'departures';

const departure = z.object({ proxy: z.string(), secondsAgo: z.number() });
export type Departure = z.infer<typeof departure>;
export const departureList = z.array(departure);

/** Matches the length of the stats history. */
export const keptMs = 15 * 60_000;
export const maxKept = 100;
const maxNameLength = 256;

export class Departures {
  private readonly now: () => number;
  /** By name, oldest first. */
  private readonly times = new Map<string, number>();

  /** `now` is monotonic, in milliseconds. */
  constructor(now: () => number) {
    this.now = now;
  }

  add(name: string): void {
    const proxy = name.slice(0, maxNameLength);
    this.times.delete(proxy);
    this.times.set(proxy, this.now());
    evictOldest(this.times, maxKept);
  }

  list(): Departure[] {
    const now = this.now();
    return [...this.times]
      .filter(([, time]) => now - time < keptMs)
      .map(([proxy, time]) => ({ proxy, secondsAgo: Math.round((now - time) / 1000) }));
  }
}
