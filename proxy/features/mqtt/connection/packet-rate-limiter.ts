import type { PacketRateLimit } from '../broker-types.ts';

/** Counts packets and bytes in fixed periods. A packet larger than the limit passes and uses up the following periods. */
export class PacketRateLimiter {
  #start = -Infinity;
  #requests = 0;
  #bytes = 0;

  /** Counts the packet and returns 0, or returns the milliseconds until the next period. */
  take(limit: PacketRateLimit, bytes: number, now: number): number {
    const periods = Math.floor((now - this.#start) / limit.periodMs);
    if (periods > 0) {
      this.#start = now;
      this.#requests = 0;
      this.#bytes = limit.bytes === 0 ? 0 : Math.max(0, this.#bytes - periods * limit.bytes);
    }
    if ((limit.requests > 0 && this.#requests >= limit.requests) || (limit.bytes > 0 && this.#bytes >= limit.bytes)) {
      return Math.max(1, Math.ceil(this.#start + limit.periodMs - now));
    }
    this.#requests++;
    this.#bytes += bytes;
    return 0;
  }
}
