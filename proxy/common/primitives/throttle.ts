const minuteMs = 60_000;

/** Lets something happen at most once per interval, such as a log line about a failure that every request repeats. */
export class Throttle {
  private readonly intervalMs: number;
  private allowedAt = Number.NEGATIVE_INFINITY;

  constructor(intervalMs = minuteMs) {
    this.intervalMs = intervalMs;
  }

  /** If the last interval is over, begins the next one and returns true. */
  allows(now: number): boolean {
    if (now - this.allowedAt < this.intervalMs) return false;
    this.allowedAt = now;
    return true;
  }
}

/** Like Throttle, with an interval of a minute for each key. While `maxKeys` intervals run, further keys are refused. */
export class KeyedThrottle {
  private readonly maxKeys: number;
  /** The key whose interval began first comes first. */
  private readonly byKey = new Map<string, { readonly allowedAt: number; refused: number }>();

  constructor(maxKeys = 1024) {
    this.maxKeys = maxKeys;
  }

  /** How often the key was refused since it was last allowed. Undefined for a key that is new or forgotten. */
  refusals(key: string): number | undefined {
    return this.byKey.get(key)?.refused;
  }

  allows(key: string, now: number): boolean {
    const known = this.byKey.get(key);
    if (known !== undefined && now - known.allowedAt < minuteMs) {
      known.refused++;
      return false;
    }
    this.byKey.delete(key);
    for (const [oldest, { allowedAt }] of this.byKey) {
      if (this.byKey.size < this.maxKeys) break;
      if (now - allowedAt < minuteMs) return false;
      this.byKey.delete(oldest);
    }
    this.byKey.set(key, { allowedAt: now, refused: 0 });
    return true;
  }
}
