// The durations of a meter's finished minutes, for charts of percentiles. To save memory, eight buckets of the histogram
// form one group, so a value is within 8 % of the true one.

import { bucketCount, bucketsOf, histogramOf } from '#proxy/common/contract/reports/histogram.ts';
import { historyMinutes } from '#proxy/common/contract/reports/traffic.ts';
import type { TrafficPeriod } from './period.ts';

const groupSize = 8;
const groupCount = bucketCount / groupSize;

export class PastLatency {
  /** By minute. Each number is `count * groupCount + group`. */
  private readonly minutes = new Map<number, number[]>();

  /** Estimated memory use. */
  get bytes(): number {
    return [...this.minutes.values()].reduce((sum, groups) => sum + 88 + 8 * groups.length, 200);
  }

  /** Replaces what was kept for this minute. */
  keep(minute: number, period: TrafficPeriod): void {
    const groups = new Map<number, number>();
    for (const [bucket, count] of bucketsOf(histogramOf((counts) => period.addDurationsTo(counts)))) {
      const group = Math.floor(bucket / groupSize);
      groups.set(group, (groups.get(group) ?? group) + count * groupCount);
    }
    this.minutes.set(minute, [...groups.values()]);
    for (const old of this.minutes.keys()) if (minute - old >= historyMinutes) this.minutes.delete(old);
  }

  /** One histogram for each minute, from `minute` backwards. */
  histograms(minute: number): number[][] {
    return Array.from({ length: historyMinutes }, (_, age) =>
      histogramOf((counts) => {
        for (const packed of this.minutes.get(minute - age) ?? [])
          counts[(packed % groupCount) * groupSize + groupSize / 2] = Math.floor(packed / groupCount);
      }),
    );
  }
}
