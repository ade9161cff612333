/** Lets something happen at most once per interval, such as a log line about a failure that every request repeats. */
export class Throttle {
  private readonly intervalMs: number;
  private allowedAt = Number.NEGATIVE_INFINITY;

  constructor(intervalMs = 60_000) {
    this.intervalMs = intervalMs;
  }

  /** If the last interval is over, begins the next one and returns true. */
  allows(now: number): boolean {
    if (now - this.allowedAt < this.intervalMs) return false;
    this.allowedAt = now;
    return true;
  }
}
