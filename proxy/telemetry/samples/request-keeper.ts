// Keeps individual requests of one data thread for the console: the last failures, and a sample for each filter
// expression that is being watched. Each question renews a watch. With no watch active, a successful request costs
// three comparisons.

import { randomBytes } from 'node:crypto';
import { parseFilter } from '#proxy/common/contract/reports/request-filter.ts';
import {
  shownSamples,
  type FailuresInput,
  type SampleAnswer,
  type SampleInput,
  type SeenRequest,
} from '#proxy/common/contract/reports/seen-requests.ts';
import type { RequestObserver, RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { LastFailures } from './last-failures.ts';
import { matcherOf, type Matcher } from './matcher.ts';
import { RecentSamples, seenOf, type KeptSample } from './recent.ts';
import { failureKindOf, redacted } from './redact.ts';

export interface ThreadSample {
  /** Null if the thread has no room for another watch. */
  readonly sample: SampleAnswer | null;
  /** Across all watches, since the thread's last answer. */
  readonly omitted: Omitted;
}

interface Omitted {
  dropped: number;
  skipped: number;
}

interface Watch {
  readonly matches: Matcher;
  readonly units: ReadonlySet<string> | null;
  readonly recent: RecentSamples;
  readonly counts: Omitted & { seen: number; matched: number };
  askedAt: number;
  /** `kept` and `spentMs` cover the current second. */
  kept: number;
  spentMs: number;
}

export const maxWatches = 32;
const leaseMs = 10_000;
/** Consoles poll every second or two. A watch that has not been renewed for this long makes room for a new watch. */
const abandonedMs = 4_000;
export const keptPerSecond = 20;
/** All watches together take at most 5 % of the thread, in equal shares. */
export const cpuMsPerSecond = 50;

export class RequestKeeper implements RequestObserver {
  private readonly now: () => number;
  private readonly name = randomBytes(6).toString('base64url');
  private readonly failed = { error: new LastFailures(), refusal: new LastFailures() };
  private readonly watches = new Map<string, Watch>();
  private omitted: Omitted = { dropped: 0, skipped: 0 };
  private serial = 0;
  private secondEnds = 0;

  /** `now` is monotonic. */
  constructor(now: () => number) {
    this.now = now;
  }

  /** The thread's side of the questions in questions.ts. */
  get answers() {
    return {
      failures: (input: FailuresInput) => this.failures(input),
      sample: (input: SampleInput) => this.sample(input),
    };
  }

  done(record: RequestRecord): void {
    const kind = failureKindOf(record);
    if (kind === null && this.watches.size === 0) return;
    this.serial++;
    const now = this.now();
    if (this.watches.size > 0) this.offer(record, now);
    if (kind !== null && this.failed[kind].admits(record, now)) this.failed[kind].add(this.kept(record, now));
  }

  failures({ kind }: FailuresInput): SeenRequest[] {
    const lists = kind === null ? Object.values(this.failed) : [this.failed[kind]];
    const entries = lists.flatMap((list) => list.entries());
    return seenOf(entries, this.name, this.now());
  }

  /** The filter must be valid. */
  sample(input: SampleInput): ThreadSample {
    const now = this.now();
    const watch = this.watch(input, now);
    const { omitted } = this;
    this.omitted = { dropped: 0, skipped: 0 };
    if (watch === null) return { sample: null, omitted };
    watch.askedAt = now;
    return { sample: { requests: seenOf(watch.recent.entries, this.name, now), ...watch.counts }, omitted };
  }

  private watch({ filter, units }: SampleInput, now: number): Watch | null {
    const key = JSON.stringify([filter, units]);
    this.expire(now - leaseMs);
    const known = this.watches.get(key);
    if (known !== undefined) return known;
    if (this.watches.size >= maxWatches) this.expire(now - abandonedMs);
    if (this.watches.size >= maxWatches) return null;
    const watch: Watch = {
      matches: matcherOf(parseFilter(filter)),
      units: units === null ? null : new Set(units),
      recent: new RecentSamples(shownSamples),
      counts: { seen: 0, matched: 0, dropped: 0, skipped: 0 },
      askedAt: now,
      kept: 0,
      spentMs: 0,
    };
    this.watches.set(key, watch);
    return watch;
  }

  private expire(askedBefore: number): void {
    for (const [key, { askedAt }] of this.watches) if (askedAt < askedBefore) this.watches.delete(key);
  }

  private offer(record: RequestRecord, start: number): void {
    let now = start;
    if (now >= this.secondEnds) this.beginSecond(now);
    const share = cpuMsPerSecond / this.watches.size;
    for (const watch of this.watches.values()) {
      const { units, counts } = watch;
      if (units !== null && !units.has(record.rule) && !units.has(record.owner)) continue;
      counts.seen++;
      if (watch.spentMs >= share) {
        counts.skipped++;
        this.omitted.skipped++;
        continue;
      }
      if (watch.matches(record)) this.take(watch, record, now);
      const before = now;
      now = this.now();
      watch.spentMs += now - before;
    }
  }

  private beginSecond(now: number): void {
    this.secondEnds = now + 1000;
    this.expire(now - leaseMs);
    for (const watch of this.watches.values()) {
      watch.kept = 0;
      watch.spentMs = 0;
    }
  }

  private take(watch: Watch, record: RequestRecord, now: number): void {
    watch.counts.matched++;
    if (watch.kept < keptPerSecond) {
      watch.kept++;
      watch.recent.add(this.kept(record, now));
      return;
    }
    watch.counts.dropped++;
    this.omitted.dropped++;
  }

  private kept(record: RequestRecord, at: number): KeptSample {
    return { serial: this.serial, at, request: redacted(record) };
  }
}
