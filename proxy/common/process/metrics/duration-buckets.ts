// The upper bounds of the histograms of durations, in seconds. One more bucket holds what is above them.

export const defaultBuckets: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** A slot of the counters has cells for this many. */
export const maxBuckets = defaultBuckets.length;

/** The alert EasegressRouteSlow reads this bound, so every histogram has it. */
export const slowSeconds = 2.5;

const inUse = [...defaultBuckets];
export const durationBuckets: readonly number[] = inUse;

/** Each thread of a proxy calls this before it counts or shows a request. */
export function setDurationBuckets(bounds = defaultBuckets): void {
  inUse.splice(0, inUse.length, ...bounds);
}

/** Sorted, and with `slowSeconds`. */
export function completeBuckets(bounds: readonly number[]): number[] {
  return [...new Set([...bounds, slowSeconds])].toSorted((a, b) => a - b);
}
