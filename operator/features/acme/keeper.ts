// The leader's part: starts the orders and renewals that are due, and stores how each one has ended.

import { schemeOfListener } from '#proxy/common/contract/units/stream-unit.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { StartContext } from '#operator/extension.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import type { ChallengeType, Wanted } from './compile/certificates.ts';
import type { Issuer, Job } from './orders/issuer.ts';
import { type Book, type Manager, type Standing, timeOf } from './book.ts';
import { failureAfter } from './schedule.ts';
import type { Storage } from './storage/storage.ts';
import { setTimeout as sleep } from 'node:timers/promises';

export interface KeeperDeps extends Pick<StartContext, 'leadership' | 'log' | 'compiler'> {
  readonly book: Book;
  readonly storage: Storage;
  readonly policy: ConnectPolicy;
  readonly acks: () => AckState;
  /** Called when a job has ended. Leads to a review. */
  readonly changed: () => void;
}

/** A slow name holds one of these for at most `maxJobMs`. Names that have failed may only use half of them. */
export const maxJobsPerManager = 32;
const maxJobMs = 5 * 60_000;
const maxAckMs = 30_000;
/** Timers do not follow the wall clock, for example when a laptop sleeps. */
const maxSleepMs = 60_000;
/** After a failure that could not be stored. */
const pauseMs = 5000;
const sweepMs = 3_600_000;

export class Keeper implements AsyncDisposable {
  /** Finished attempts, by the key of the manager. */
  readonly outcomes = new Map<string, { issued: number; failed: number }>();
  /** Why the last write failed, by id. */
  readonly unsaved = new Map<string, string>();
  private readonly deps: KeeperDeps;
  private readonly jobs = new Map<
    string,
    { readonly standing: Standing; readonly stop: AbortController; readonly done: Promise<void> }
  >();
  private readonly issuers = new WeakMap<Manager, Issuer>();
  private timer: NodeJS.Timeout | undefined;
  private sweepAt = Date.now() + sweepMs;
  private isDisposed = false;

  constructor(deps: KeeperDeps) {
    this.deps = deps;
  }

  /** Called after any change. */
  review(): void {
    clearTimeout(this.timer);
    const { book, leadership, storage } = this.deps;
    const now = Date.now();
    const standings =
      leadership.leading && !this.isDisposed ? [...book.standings()].filter(({ obstacle }) => obstacle === null) : [];
    const managers = new Map(standings.map(({ wanted, manager }) => [wanted.id, manager]));
    for (const [id, { standing, stop }] of this.jobs) if (managers.get(id) !== standing.manager) stop.abort();
    if (this.isDisposed || !leadership.leading) return;
    let wakeAt = now + maxSleepMs;
    for (const standing of standings) {
      const dueAt = Math.min(
        standing.nextAttempt,
        standing.record.order === undefined ? (standing.record.issued?.askAt ?? Infinity) : Infinity,
      );
      if (dueAt > now) wakeAt = Math.min(wakeAt, dueAt);
      else if (!this.jobs.has(standing.wanted.id) && this.hasRoom(standing)) this.begin(standing);
    }
    if (now > this.sweepAt && leadership.mayWrite()) {
      this.sweepAt = now + sweepMs;
      // What cannot be deleted now is deleted by the next sweep.
      for (const id of book.obsolete(now)) storage.write(id, null).catch(() => undefined);
    }
    this.timer = setTimeout(() => this.review(), wakeAt - now).unref();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isDisposed = true;
    this.review();
    await Promise.all(Array.from(this.jobs.values(), ({ done }) => done));
  }

  private hasRoom({ manager, record }: Standing): boolean {
    const running = [...this.jobs.values()].filter(({ standing }) => standing.manager === manager).length;
    return running < maxJobsPerManager / (record.failure === undefined ? 1 : 2);
  }

  private begin(standing: Standing): void {
    const { id } = standing.wanted;
    const stop = new AbortController();
    const done = this.run(standing, stop.signal)
      .then(() => void this.unsaved.delete(id))
      .catch(async (error: unknown) => {
        if (stop.signal.aborted) return;
        if (this.unsaved.get(id) !== messageOf(error))
          this.deps.log.warn({ name: standing.wanted.name, err: error }, 'cannot store the state of a certificate');
        this.unsaved.set(id, messageOf(error));
        this.deps.changed();
        await sleep(pauseMs, undefined, { signal: stop.signal }).catch(() => undefined);
      })
      .finally(() => {
        this.jobs.delete(id);
        this.deps.changed();
      });
    this.jobs.set(id, { standing, stop, done });
  }

  private async run(standing: Standing, stop: AbortSignal): Promise<void> {
    const { wanted, manager, record, nextAttempt } = standing;
    const { log, storage, policy } = this.deps;
    const [orders, { AcmeError }] = await Promise.all([import('./orders/issuer.ts'), import('./orders/client.ts')]);
    const issuer = this.issuers.get(manager) ?? new orders.Issuer(wanted.manager, manager.access, storage, policy);
    this.issuers.set(manager, issuer);
    const job = this.jobOf(standing, stop);
    if (nextAttempt > Date.now() && record.issued !== undefined) return issuer.askForRenewal(job, record.issued);
    const counts = getOrInsert(this.outcomes, wanted.manager, () => ({ issued: 0, failed: 0 }));
    const fields = { object: wanted.manager, name: wanted.name };
    try {
      await issuer.order(job);
      counts.issued++;
      log.info(fields, 'got a certificate');
    } catch (error) {
      if (stop.aborted) return;
      const { status = 500, retryAfter = null } = error instanceof AcmeError ? error : {};
      const isRefusal = status < 500 && status !== 429;
      const message = job.signal.aborted
        ? `the CA has not finished within ${maxJobMs / 60_000} minutes`
        : messageOf(error);
      const setback = { message, isRefusal, retryAfter, hasAlternative: status === 0 && job.challenges.length > 1 };
      const failure = failureAfter(record.failure, setback, manager.settings, Date.now());
      await job.save({ failure, ...(isRefusal && { order: undefined }) });
      counts.failed++;
      log.warn({ ...fields, reason: message, nextAttempt: timeOf(failure.retryAt) }, 'cannot get a certificate');
    }
  }

  private jobOf({ wanted, record: first }: Standing, stop: AbortSignal): Job {
    const { storage, leadership } = this.deps;
    const signal = AbortSignal.any([stop, AbortSignal.timeout(maxJobMs)]);
    let record = first;
    let text = storage.texts.get(wanted.id);
    const usable = this.usableChallenges(wanted);
    // After each refusal, the next type has its turn.
    const turn = (record.failure?.refusals ?? 0) % usable.length;
    return {
      wanted,
      signal,
      challenges: [...usable.slice(turn), ...usable.slice(0, turn)],
      get record() {
        return record;
      },
      async save(change) {
        stop.throwIfAborted();
        if (!leadership.mayWrite() || storage.texts.get(wanted.id) !== text)
          throw new Error('another replica has taken over');
        const next = { ...record, ...change };
        await storage.write(wanted.id, JSON.stringify(next));
        [record, text] = [next, JSON.stringify(next)];
      },
      served: () => this.served(`challenge/${wanted.id}`, record.order?.challenge?.token ?? '', signal),
    };
  }

  /** HTTP-01 needs a port without TLS. */
  private usableChallenges({ challenges, gateway }: Wanted): readonly ChallengeType[] {
    const isPlain = ({ unit }: CompiledUnit): boolean =>
      unit.kind === 'listener' && schemeOfListener(unit.content) === 'http' && (unit.content.gateway ?? '') === gateway;
    if (challenges.length === 1 || [...this.deps.compiler.units().values()].some(isPlain)) return challenges;
    return challenges.filter((type) => type !== 'http-01');
  }

  private async served(name: string, token: string, signal: AbortSignal): Promise<void> {
    for (const until = Date.now() + maxAckMs; ; await sleep(50, undefined, { signal })) {
      const { unit, inputs } = this.deps.compiler.units().get(name) ?? {};
      const sessions = this.deps.acks().sessions.filter((each) => !each.quarantined && each.holds(name));
      const ready = sessions.filter((each) => each.applied(name) === inputs).length;
      if (unit?.kind === 'challenge' && unit.content.token === token && ready > 0 && ready === sessions.length) return;
      if (Date.now() > until)
        throw new Error(
          `only ${ready} of ${sessions.length} proxies have the challenge; check that they run, and have the operator's version`,
        );
    }
  }
}
