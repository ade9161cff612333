// Measures how much counters grew in the last minute. It samples on demand, at most every five seconds, and treats a
// decrease as a reset.

const minuteMs = 60_000;
const stepMs = 5_000;

type Counts = ReadonlyMap<string, number>;

export class LastMinute {
  private readonly read: () => Counts;
  private readonly now: () => number;
  /** Oldest first; at most one sample is older than a minute. */
  private readonly samples: { readonly at: number; readonly counts: Counts }[];

  constructor(read: () => Counts, now: () => number) {
    this.read = read;
    this.now = now;
    this.samples = [{ at: now(), counts: read() }];
  }

  growth(): Record<string, number> {
    const now = this.now();
    const counts = this.read();
    if (now - (this.samples.at(-1)?.at ?? 0) >= stepMs) this.samples.push({ at: now, counts });
    while (now - (this.samples[1]?.at ?? now) >= minuteMs) this.samples.shift();
    const before = this.samples[0]?.counts ?? counts;
    const grown = [...counts].map(([name, count]): [string, number] => {
      const then = before.get(name) ?? 0;
      return [name, count >= then ? count - then : count];
    });
    return Object.fromEntries(grown);
  }
}
