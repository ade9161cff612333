// Runs on the leading operator: starts a job for each certificate that is due to be ordered or renewed, and stores its
// outcome. The ACME protocol itself is in orders/.

import { randomUUID } from 'node:crypto';
import { schemeOfListener } from '#proxy/common/contract/units/stream-unit.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import type { StartContext } from '#operator/extension.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import type { ChallengeType, WantedCertificate } from './compile/certificates.ts';
import type { Issuer, Job } from './orders/issuer.ts';
import { type Inventory, type Manager, type CertificateState, formatTime } from './inventory.ts';
import { type Probe, Prober, sendProbe } from './probes.ts';
import { allowsEarlyAttempt, answeredChallenge, failureAfter, hasStaleAttempt, withEarlyAttempt } from './schedule.ts';
import type { CertificateRecord, Challenge, Storage } from './storage/storage.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { unitName } from '#proxy/common/contract/units/names.ts';

export interface RenewerDeps extends Pick<StartContext, 'leadership' | 'log' | 'compiler' | 'proxy' | 'settings'> {
  readonly inventory: Inventory;
  readonly storage: Storage;
  readonly policy: ConnectPolicy;
  readonly acks: () => AckState;
  /** Called when a job has ended or a probe has succeeded. The owner must then call `reconcile()`. */
  readonly changed: () => void;
}

/** Concurrent jobs. Names whose last attempt failed may use only half of them, so they cannot starve the others. */
export const maxJobsPerManager = 32;
const maxJobMs = 5 * 60_000;
/** How long a job waits for all proxies to acknowledge its challenge. */
const maxAckMs = 30_000;
/** The longest backoff of a proxy that has lost its operator. Until it is back, it serves without new challenges. */
const reconnectMs = 10_000;
/** Timers do not follow the wall clock, for example when a laptop sleeps. */
const maxSleepMs = 60_000;
/** The delay before a job runs again when its outcome could not be stored. */
const writeRetryMs = 5000;
/** How often obsolete records are deleted. */
const sweepMs = 3_600_000;

export class Renewer implements AsyncDisposable {
  /** Finished attempts, by the key of the manager. */
  readonly outcomes = new Map<string, { issued: number; failed: number }>();
  /** The error of the last write to the storage, by certificate ID. */
  readonly writeErrors = new Map<string, string>();
  private readonly deps: RenewerDeps;
  private readonly jobs = new Map<
    string,
    { readonly state: CertificateState; readonly stop: AbortController; readonly done: Promise<void> }
  >();
  private readonly prober: Prober;
  private readonly issuers = new WeakMap<Manager, Issuer>();
  /** The Gateways that have a plain HTTP port; `` stands for the shared ports. Cached until the next `reconcile()`. */
  private plainGateways: Set<string> | null = null;
  private timer: NodeJS.Timeout | undefined;
  private sweepAt = performance.now() + sweepMs;
  /** From this time on, the connected proxies count as the whole fleet. */
  private readonly fleetKnownAt: number;
  private isDisposed = false;

  constructor(deps: RenewerDeps) {
    this.deps = deps;
    // Tenants choose their hosts, also those of the operator's own AutoCertManager, so probes must not enter the cluster.
    const outbound = new Outbound(deps.policy, deps.settings.tenancy === 'strict' ? new Set() : null);
    const ask = (probe: Probe, signal: AbortSignal): Promise<boolean> => sendProbe(outbound, probe, signal);
    this.prober = new Prober({ clock: systemClock, ask, onReached: deps.changed });
    const isRestart = deps.storage.texts.size > 0;
    this.fleetKnownAt = isRestart && deps.proxy === null ? performance.now() + reconnectMs : 0;
  }

  /** Aborts the jobs that are no longer wanted, starts those that are due, and sets a timer for the next one. */
  reconcile(): void {
    clearTimeout(this.timer);
    const retryLater = (): void => void (this.timer = setTimeout(() => this.reconcile(), writeRetryMs).unref());
    contain({ work: 'feature', feature: 'acme' }, () => this.startAndStopJobs(), retryLater);
  }

  private startAndStopJobs(): void {
    const { inventory, leadership, storage } = this.deps;
    const now = Date.now();
    const states =
      leadership.leading && !this.isDisposed ? [...inventory.states()].filter(({ obstacle }) => obstacle === null) : [];
    const managers = new Map(states.map(({ wanted, manager }) => [wanted.id, manager]));
    for (const [id, { state, stop }] of this.jobs) if (managers.get(id) !== state.manager) stop.abort();
    this.prober.watch(probesOf(states, now));
    if (this.isDisposed || !leadership.leading) return;
    let wakeAt = now + maxSleepMs;
    const due: CertificateState[] = [];
    for (const state of states) {
      const { wanted, record, manager, nextAttempt } = state;
      const dueAt = Math.min(nextAttempt, record.order === undefined ? (record.issued?.askAt ?? Infinity) : Infinity);
      const isDue = dueAt <= now || hasStaleAttempt(record, manager, now) || this.prober.hasReached(wanted.id);
      if (!isDue) wakeAt = Math.min(wakeAt, dueAt);
      else if (!this.jobs.has(wanted.id)) due.push(state);
    }
    this.plainGateways = null;
    for (const [manager, own] of Map.groupBy(due, (each) => each.manager)) this.startDueJobs(manager, own);
    if (performance.now() > this.sweepAt && leadership.mayWrite()) {
      this.sweepAt = performance.now() + sweepMs;
      // What cannot be deleted now is deleted by the next sweep.
      for (const id of inventory.obsoleteIds(now)) storage.write(id, null).catch(() => undefined);
    }
    this.timer = setTimeout(() => this.reconcile(), wakeAt - now).unref();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isDisposed = true;
    this.reconcile();
    await Promise.all(Array.from(this.jobs.values(), ({ done }) => done));
  }

  /** Renewals go first, so that many new names cannot use up the account's limit while a certificate expires. */
  private startDueJobs(manager: Manager, due: readonly CertificateState[]): void {
    const own = [...this.jobs.values()].filter(({ state }) => state.manager === manager);
    const isNew = ({ record }: CertificateState): number => Number(record.issued === undefined);
    let running = own.length;
    let isPlacing = own.some(({ state }) => this.deps.inventory.records.get(state.wanted.id)?.order?.url === undefined);
    for (const state of due.toSorted((a, b) => isNew(a) - isNew(b))) {
      const { record, isThrottled } = state;
      if (running >= maxJobsPerManager / (record.failure === undefined ? 1 : 2) || (isThrottled && isPlacing)) continue;
      running++;
      isPlacing ||= isThrottled;
      this.startJob(state);
    }
  }

  private startJob(state: CertificateState): void {
    const { id } = state.wanted;
    const stop = new AbortController();
    const done = this.run(state, stop.signal)
      .then(() => void this.writeErrors.delete(id))
      .catch(async (error: unknown) => {
        if (stop.signal.aborted) return;
        if (this.writeErrors.get(id) !== messageOf(error))
          this.deps.log.warn({ name: state.wanted.name, err: error }, 'cannot store the state of a certificate');
        this.writeErrors.set(id, messageOf(error));
        this.deps.changed();
        await sleep(writeRetryMs, undefined, { signal: stop.signal }).catch(() => undefined);
      })
      .finally(() => {
        this.jobs.delete(id);
        this.deps.changed();
      });
    this.jobs.set(id, { state, stop, done });
  }

  private async run(state: CertificateState, stop: AbortSignal): Promise<void> {
    const { wanted, manager, record, nextAttempt } = state;
    const { log, storage, policy } = this.deps;
    const hasReached = this.prober.hasReached(wanted.id);
    const orders = await import('./orders/issuer.ts');
    const issuer = this.issuers.get(manager) ?? new orders.Issuer(wanted.manager, manager.resolved, storage, policy);
    this.issuers.set(manager, issuer);
    const job = this.createJob(state, stop);
    if (hasStaleAttempt(record, manager, Date.now())) {
      await issuer.removeDnsRecord(job);
      return job.save({ order: undefined, failure: undefined });
    }
    if (hasReached && record.failure !== undefined) {
      log.info(
        { object: wanted.manager, name: wanted.name },
        'the name reaches the proxies; ending its wait for a certificate',
      );
      return job.save({ failure: withEarlyAttempt(record.failure, Date.now()) });
    }
    if (nextAttempt > Date.now() && record.issued !== undefined) return issuer.updateRenewalInfo(job, record.issued);
    const counts = this.outcomes.getOrInsertComputed(wanted.manager, () => ({ issued: 0, failed: 0 }));
    const fields = { object: wanted.manager, name: wanted.name };
    try {
      await issuer.order(job);
      counts.issued++;
      log.info(fields, 'got a certificate');
    } catch (error) {
      if (stop.aborted) return;
      const reason = job.signal.aborted
        ? new Error(`the CA has not finished within ${maxJobMs / 60_000} minutes`)
        : error;
      const failed = await issuer.handleFailure(job, reason);
      const failure = failureAfter(record, failed, manager, Date.now());
      await job.save({ failure: { ...failure, probe: this.newProbe(job) }, order: failed.order });
      counts.failed++;
      log.warn(
        { ...fields, reason: failed.message, nextAttempt: formatTime(failure.retryAt) },
        'cannot get a certificate',
      );
    }
  }

  /** Undefined unless an HTTP or TLS challenge has failed. The answer is not part of the request, so no echo can give it. */
  private newProbe({ wanted, record }: Job): Challenge | undefined {
    const [type] = this.usableChallenges(wanted);
    if (type === undefined || answeredChallenge(record) === undefined) return undefined;
    return { type, token: randomUUID(), keyAuthorization: randomUUID() };
  }

  private createJob({ wanted, record: first }: CertificateState, stop: AbortSignal): Job {
    const { storage, leadership } = this.deps;
    const signal = AbortSignal.any([stop, AbortSignal.timeout(maxJobMs)]);
    let record = first;
    let text = storage.texts.get(wanted.id);
    const usable = this.usableChallenges(wanted);
    // Each refused order moves the next challenge type to the front. An early attempt uses the type of its probe.
    const { refusals = 0, early } = record.failure ?? {};
    const offset = (early?.regularAt ?? 0) > Date.now() ? 0 : refusals % usable.length;
    return {
      wanted,
      signal,
      challenges: [...usable.slice(offset), ...usable.slice(0, offset)],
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
      waitForProxies: () => this.waitForProxies(unitName('challenge', wanted.id), record, signal),
    };
  }

  /** HTTP-01 needs a port without TLS. */
  private usableChallenges({ challenges, gateway }: WantedCertificate): readonly ChallengeType[] {
    if (challenges.length === 1) return challenges;
    if (this.plainGateways === null) {
      this.plainGateways = new Set();
      for (const { unit } of this.deps.compiler.units().values())
        if (unit.kind === 'listener' && schemeOfListener(unit.content) === 'http')
          this.plainGateways.add(unit.content.gateway ?? '');
    }
    return this.plainGateways.has(gateway) ? challenges : challenges.filter((type) => type !== 'http-01');
  }

  /** Waits until every proxy that gets the challenge unit `name` has acknowledged it. Throws after `maxAckMs`. */
  private async waitForProxies(name: string, { order }: CertificateRecord, signal: AbortSignal): Promise<void> {
    // A CA may use one token for all types of challenge.
    const { type, token } = order?.challenge ?? {};
    for (const until = performance.now() + maxAckMs; ; await sleep(50, undefined, { signal })) {
      const { unit, inputs } = this.deps.compiler.units().get(name) ?? {};
      const sessions = this.deps.acks().sessions.filter((each) => !each.quarantined && each.holds(name));
      const ready = sessions.filter((each) => each.applied(name) === inputs).length;
      const isCompiled = unit?.kind === 'challenge' && unit.content.token === token && unit.content.type === type;
      if (isCompiled && ready > 0 && ready === sessions.length && performance.now() > this.fleetKnownAt) return;
      if (performance.now() > until)
        throw new Error(
          `only ${ready} of ${sessions.length} proxies have the challenge; check that they run, and have the operator's version`,
        );
    }
  }
}

/** The probes that could end a wait now, by certificate ID. */
function probesOf(states: readonly CertificateState[], now: number): Map<string, Probe> {
  const probes = new Map<string, Probe>();
  for (const { wanted, record, manager } of states) {
    const challenge = allowsEarlyAttempt(record, manager, now) ? answeredChallenge(record) : undefined;
    if (challenge !== undefined) probes.set(wanted.id, { ...challenge, host: wanted.name });
  }
  return probes;
}
