// Limits the retries of an upstream to half of its requests, so that servers in an outage get at most 1.5 times their load.
// Half is enough when one of two servers is down. A small reserve, refilled over time, covers pools with little traffic.

const share = 0.5;
const usualReserve = 10;
/** Per millisecond. */
const refill = 1 / 1000;
/** Retries that can be saved up for a burst of failures, in addition to one for each request in progress. */
const max = 100;
/** How long an exhausted budget is reported. */
const reportMs = 15_000;

export class RetryBudget {
  private readonly reserve: number;
  private left: number;
  private refilledAt = 0;
  private ranOutAt = Number.NEGATIVE_INFINITY;

  constructor(reserve = usualReserve) {
    this.reserve = reserve;
    this.left = reserve;
  }

  /** Requests pile up at a server that hangs, and then time out together. */
  request(inProgress: number): void {
    this.left = Math.min(this.left + share, max + inProgress);
  }

  /** Returns false if the budget is exhausted. */
  take(now: number): boolean {
    this.refill(now);
    if (this.left < 1) {
      this.ranOutAt = now;
      return false;
    }
    this.left--;
    return true;
  }

  ranOutRecently(now: number): boolean {
    return now - this.ranOutAt < reportMs;
  }

  private refill(now: number): void {
    const { reserve } = this;
    if (this.left < reserve) this.left = Math.min(reserve, this.left + (now - this.refilledAt) * refill);
    this.refilledAt = now;
  }
}
