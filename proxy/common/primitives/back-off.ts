/** `firstMs`, doubled `doublings` times, but at most `maxMs`. */
export function backOff(firstMs: number, maxMs: number, doublings: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(doublings, 40));
}

/** Between half and all of `ms`, so that clients which failed together do not retry together. */
export function jittered(ms: number, random: () => number = Math.random): number {
  return ms * (0.5 + random() / 2);
}
