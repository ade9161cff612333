// The durations and status codes of one minute. Most routes get few requests, so a period starts as a short list. Only
// a busy period gets an array of counts, which covers the powers of two that it has seen. A thread has thousands of
// periods, so a count takes one byte until it needs more.

import { bucketsPerOctave } from '#proxy/common/contract/reports/histogram.ts';

/** A status code, or the result of a filter. */
export type Code = number | string;

const maxListed = 32;
/** Upstreams and custom filters can produce any number of distinct codes. */
export const maxStatusCodes = 48;
const noCounts = new Uint8Array(0);
const noCodes: Code[] = [];
const maxSmallCount = 255;

export class TrafficPeriod {
  /** The buckets of the first requests; null once `counts` has taken over. */
  private listed: number[] | null = null;
  private counts: Uint8Array | Uint32Array = noCounts;
  /** The bucket of `counts[0]`. */
  private first = 0;
  /** The first code, which is often the only one. */
  private readonly code: Code;
  private codeCount = 0;
  /** Pairs of a further code and its count. It grows by copying, because `push` reserves room for 16 further entries. */
  private codes: Code[] = noCodes;

  constructor(code: Code) {
    this.code = code;
  }

  /** Estimated memory use. */
  get bytes(): number {
    const durations = this.counts === noCounts ? 48 + (this.listed?.length ?? 0) * 12 : 200 + this.counts.byteLength;
    return 72 + (this.codes === noCodes ? 0 : 48 + this.codes.length * 8) + durations;
  }

  addDuration(bucket: number): void {
    const at = bucket - this.first;
    if (at >= 0 && at < this.counts.length) {
      const count = this.counts[at] as number;
      if (count === maxSmallCount && this.counts instanceof Uint8Array) this.counts = Uint32Array.from(this.counts);
      this.counts[at] = count + 1;
    } else if (this.counts !== noCounts) this.widen(bucket);
    else if (this.listed === null) this.listed = [bucket];
    else if (this.listed.push(bucket) > maxListed) this.leaveList(this.listed);
  }

  addCode(code: Code, count = 1): void {
    if (code === this.code) return void (this.codeCount += count);
    const { codes } = this;
    for (let at = 0; at < codes.length; at += 2) {
      if (codes[at] !== code) continue;
      codes[at + 1] = (codes[at + 1] as number) + count;
      return;
    }
    if (codes.length < 2 * (maxStatusCodes - 1) || code === 'other') this.codes = codes.concat(code, count);
    else this.addCode('other', count);
  }

  absorb(other: TrafficPeriod | null): this {
    if (other === null) return this;
    this.addCode(other.code, other.codeCount);
    for (let at = 0; at < other.codes.length; at += 2)
      this.addCode(other.codes[at] as Code, other.codes[at + 1] as number);
    for (const bucket of other.listed ?? []) this.addDuration(bucket);
    for (const [at, count] of other.counts.entries())
      for (let n = 0; n < count; n++) this.addDuration(other.first + at);
    return this;
  }

  addDurationsTo(total: Float64Array): void {
    for (const bucket of this.listed ?? []) total[bucket] = (total[bucket] as number) + 1;
    const { counts, first } = this;
    for (let at = 0; at < counts.length; at++)
      total[first + at] = (total[first + at] as number) + (counts[at] as number);
  }

  addCodesTo(total: Map<string, number>): void {
    const codes = [this.code, this.codeCount, ...this.codes];
    for (let at = 0; at < codes.length; at += 2) {
      const code = String(codes[at]);
      total.set(code, (total.get(code) ?? 0) + (codes[at + 1] as number));
    }
  }

  private leaveList(listed: readonly number[]): void {
    this.first = octaveOf(Math.min(...listed));
    this.counts = new Uint8Array(octaveOf(Math.max(...listed)) + bucketsPerOctave - this.first);
    this.listed = null;
    for (const bucket of listed) this.addDuration(bucket);
  }

  private widen(bucket: number): void {
    const first = Math.min(this.first, octaveOf(bucket));
    const end = Math.max(this.first + this.counts.length, octaveOf(bucket) + bucketsPerOctave);
    const counts = this.counts instanceof Uint8Array ? new Uint8Array(end - first) : new Uint32Array(end - first);
    counts.set(this.counts, this.first - first);
    counts[bucket - first] = 1;
    this.counts = counts;
    this.first = first;
  }
}

/** The first bucket of the same power of two. */
function octaveOf(bucket: number): number {
  return bucket - (bucket % bucketsPerOctave);
}
