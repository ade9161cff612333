// Decides when V8's garbage collector is set to short pauses. The two settings suit ordinary load. A proxy that starts
// has V8's usual settings, and a proxy under heavy load returns to them, for these reasons:
//
// - Without helper threads, a saturated thread needs seconds for a full collection, and its heap can double meanwhile.
// - Early young collections cost a saturated thread about 3 % of its CPU, and more with many requests in progress,
//   because the objects of those requests survive and have to be copied.

import { collectWithoutHelpers, collectYoungEarly } from '../../node-internals/heap-flags.ts';

export interface ProxyLoad {
  readonly isReady: boolean;
  /** The requests in progress, divided by the number of threads that serve them. */
  readonly requests: number;
  /** The share of the last second in which the busiest thread was working. */
  readonly busy: number;
}

/** A request allocates about 15 KB, so with this many, a quarter of the requests outlive an early young collection. */
const maxRequests = 100;
const maxBusyShare = 0.9;
/** A young generation keeps the memory that it has once used, so a short saturation does not end early collections. */
const maxSaturatedSeconds = 10;

export class ShortPauses {
  private readonly flags;
  /** Falls by one in each calm second, so that a short gap does not end a long saturation. */
  private saturatedSeconds = 0;
  private isAlone = false;
  private isEarly = false;

  constructor(flags = { collectWithoutHelpers, collectYoungEarly }) {
    this.flags = flags;
  }

  /** Call about once a second, in the main thread. */
  adapt({ isReady, requests, busy }: ProxyLoad): void {
    const isSaturated = isReady && busy >= maxBusyShare;
    this.saturatedSeconds = Math.min(
      Math.max(0, this.saturatedSeconds + (isSaturated ? 1 : -1)),
      2 * maxSaturatedSeconds,
    );
    const isEarly = isReady && requests < maxRequests && this.saturatedSeconds < maxSaturatedSeconds;
    const isAlone = isReady && this.saturatedSeconds === 0;
    if (isEarly !== this.isEarly) this.flags.collectYoungEarly(isEarly);
    if (isAlone !== this.isAlone) this.flags.collectWithoutHelpers(isAlone);
    this.isEarly = isEarly;
    this.isAlone = isAlone;
  }
}
