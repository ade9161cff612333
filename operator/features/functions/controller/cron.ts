// Runs the cron triggers of functions. Only the leader does, and it keeps no record: a new leader starts with the next time
// that is due, so a time in which no replica leads is missed and none is repeated.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { readSchedule, scheduleFault, type Schedule } from '../resources/cron-schedule.ts';
import type { Located } from './addresses.ts';

export interface CronCall extends Located {
  /** Position in `triggers`. */
  readonly trigger: number;
  readonly data: string;
  /** Milliseconds since 1970. */
  readonly scheduled: number;
}

export type CronResult = 'succeeded' | 'failed' | 'skipped';

export interface CronDeps {
  /** Resolves with the status of the response. */
  readonly call: (call: CronCall, signal: AbortSignal) => Promise<number>;
  /** Why the function cannot be called now, or null. */
  readonly obstacle: (key: string) => string | null;
  readonly leadership: Leadership;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly log: Log;
}

interface Job {
  located: Located;
  running: number;
  stops: readonly (() => void)[];
  readonly counts: Record<CronResult, number>;
}

/** The maximum number of concurrent calls per function. */
const maxRunning = 16;
/** Timers do not follow the wall clock when it is set or the machine sleeps. */
const maxWaitMs = 30_000;
/** As in Debian's cron, a larger step back corrects a wrong clock. After a smaller step, no scheduled time is repeated. */
const correctionMs = 3 * 3_600_000;

export class CronTriggers implements Disposable {
  private readonly deps: CronDeps;
  private readonly jobs = new Map<string, Job>();
  private readonly ended = new AbortController();

  constructor(deps: CronDeps) {
    this.deps = deps;
  }

  /** Null when the function is gone or must not be called. */
  set(key: string, located: Located | null): void {
    const former = this.jobs.get(key);
    if (former !== undefined && located !== null && sameValue(former.located.spec.triggers, located.spec.triggers)) {
      former.located = located;
      return;
    }
    for (const stop of former?.stops ?? []) stop();
    if (located === null || located.spec.triggers.every(({ cron }) => cron === undefined))
      return void this.jobs.delete(key);
    const job = former ?? { located, running: 0, stops: [], counts: { succeeded: 0, failed: 0, skipped: 0 } };
    job.located = located;
    job.stops = located.spec.triggers.flatMap(({ cron }, trigger) => {
      if (cron === undefined || scheduleFault(cron.schedule, cron.timezone) !== null) return [];
      return this.follow(readSchedule(cron.schedule, cron.timezone), (scheduled) => {
        if (this.deps.leadership.mayWrite())
          void this.run(key, job, { ...job.located, trigger, data: cron.data, scheduled });
      });
    });
    this.jobs.set(key, job);
  }

  *counts(): Generator<readonly [Located, Readonly<Record<CronResult, number>>]> {
    for (const { located, counts } of this.jobs.values()) yield [located, counts];
  }

  [Symbol.dispose](): void {
    for (const key of this.jobs.keys()) this.set(key, null);
    this.ended.abort();
  }

  /**
   * Calls `due` at each scheduled time, or only once if several have passed together. Returns a function that cancels
   * it.
   */
  private follow(schedule: Schedule, due: (scheduled: number) => void): () => void {
    const { clock, wallClock } = this.deps;
    let cancel = (): void => undefined;
    let lookedAt = wallClock();
    let next = schedule(lookedAt);
    const look = (): void => {
      const now = wallClock();
      if (lookedAt - now > correctionMs) next = schedule(now);
      lookedAt = now;
      if (next !== null && now >= next) {
        due(next);
        next = schedule(now);
      }
      if (next !== null) cancel = clock.timer(Math.min(maxWaitMs, next - now), look);
    };
    look();
    return () => cancel();
  }

  private async run(key: string, job: Job, call: CronCall): Promise<void> {
    const { log, obstacle } = this.deps;
    const fields = {
      object: `FunctionSpec ${call.namespace}/${call.name}`,
      scheduled: new Date(call.scheduled).toISOString(),
    };
    const reason = job.running >= maxRunning ? `${maxRunning} earlier calls are unanswered` : obstacle(key);
    if (reason !== null) {
      job.counts.skipped++;
      return log.warn({ ...fields, reason }, 'skipped a cron call');
    }
    job.running++;
    const outcome = await this.deps
      .call(call, this.ended.signal)
      .then((status) => (status >= 200 && status < 300 ? null : `the response has status ${status}`), messageOf);
    job.running--;
    job.counts[outcome === null ? 'succeeded' : 'failed']++;
    if (outcome === null) log.debug(fields, 'a cron call succeeded');
    else if (!this.ended.signal.aborted) log.warn({ ...fields, reason: outcome }, 'a cron call failed');
  }
}
