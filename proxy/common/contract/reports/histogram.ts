// Durations in buckets that are the same in every thread and proxy, so that histograms merge without further error.
// Each power of two has 64 buckets of equal width. The middle of a bucket is within 0.79 % of all its values.

const single = new Float32Array(1);
const bits = new Int32Array(single.buffer);

/** A bucket is the exponent of a 32-bit float and the first 6 of its 23 fraction bits. */
const droppedBits = 17;
export const bucketsPerOctave = 64;
/** 2^-10 ms, about a microsecond. Shorter durations count as this. */
const firstBucket = (127 - 10) * bucketsPerOctave;
/** Up to 2^22 ms, about 70 minutes. Longer durations count as this. */
export const bucketCount = 32 * bucketsPerOctave;

/** Pairs of numbers for the buckets in use, in ascending order: the distance from the previous one (or 0), and the count. */
export type Histogram = readonly number[];

export function bucketOf(ms: number): number {
  single[0] = ms;
  const bucket = ((bits[0] as number) >> droppedBits) - firstBucket;
  return bucket < 0 ? 0 : Math.min(bucket, bucketCount - 1);
}

/** In milliseconds. */
export function middleOf(bucket: number): number {
  bits[0] = ((bucket + firstBucket) << droppedBits) | (1 << (droppedBits - 1));
  return single[0] as number;
}

export function* bucketsOf(histogram: Histogram): Generator<[bucket: number, count: number]> {
  let bucket = 0;
  for (let at = 0; at + 1 < histogram.length; at += 2) {
    bucket += histogram[at] as number;
    yield [Math.min(bucket, bucketCount - 1), histogram[at + 1] as number];
  }
}

const scratch = new Float64Array(bucketCount);

/** `fill` adds to the counts by bucket, and must not keep them. */
export function histogramOf(fill: (counts: Float64Array) => void): number[] {
  fill(scratch.fill(0));
  const histogram: number[] = [];
  let previous = 0;
  for (let bucket = 0; bucket < bucketCount; bucket++) {
    const count = scratch[bucket] as number;
    if (count === 0) continue;
    histogram.push(bucket - previous, count);
    previous = bucket;
  }
  return histogram;
}

export function mergeHistograms(histograms: readonly Histogram[]): number[] {
  return histogramOf((counts) => {
    for (const histogram of histograms)
      for (const [bucket, count] of bucketsOf(histogram)) counts[bucket] = (counts[bucket] as number) + count;
  });
}
