import { bucketsOf, middleOf, type Histogram } from './histogram.ts';

/** Milliseconds, each within 1 % of the true value. */
export type Latency = Readonly<Record<'min' | 'mean' | 'max' | keyof typeof percentiles, number>>;

const percentiles = { p25: 0.25, p50: 0.5, p75: 0.75, p90: 0.9, p95: 0.95, p98: 0.98, p99: 0.99, p999: 0.999 };

/** Summarises a histogram of durations. Null without requests. */
export function latencyOf(histogram: Histogram): Latency | null {
  const buckets = [...bucketsOf(histogram)];
  const total = buckets.reduce((sum, [, count]) => sum + count, 0);
  if (total === 0) return null;
  // The nearest rank: the smallest value that at least this share of the requests does not exceed.
  const at = (share: number): number => {
    let left = Math.max(1, Math.ceil(share * total - 1e-9));
    return middleOf(buckets.find(([, count]) => (left -= count) <= 0)?.[0] ?? 0);
  };
  const { p25, p50, p75, p90, p95, p98, p99, p999 } = percentiles;
  return {
    min: at(0),
    mean: buckets.reduce((sum, [bucket, count]) => sum + middleOf(bucket) * count, 0) / total,
    max: at(1),
    p25: at(p25),
    p50: at(p50),
    p75: at(p75),
    p90: at(p90),
    p95: at(p95),
    p98: at(p98),
    p99: at(p99),
    p999: at(p999),
  };
}
