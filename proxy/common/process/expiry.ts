// The end of a remembered verdict or token. It ends as soon as either clock says so, because the wall clock can be set
// back, and the monotonic clock stops while the machine sleeps.

export interface Expiry {
  readonly monotonic: number;
  /** Milliseconds since 1970. */
  readonly wall: number;
}

/** `now` is a monotonic time. `hasExpired` must be given a time of the same clock. */
export function expiryIn(ms: number, now = performance.now(), wallNow = Date.now()): Expiry {
  return { monotonic: now + ms, wall: wallNow + ms };
}

export function hasExpired({ monotonic, wall }: Expiry, now = performance.now(), wallNow = Date.now()): boolean {
  return now >= monotonic || wallNow >= wall;
}
