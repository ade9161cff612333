// One sale in one data thread, shared by all filters that name it and kept through their edits. It polls Redis, and
// gathers the customers whom only Redis can judge into one call at a time.
//
//   request ─▶ judge() ─▶ admitted, or an earlier outcome holds ─▶ verdict at once
//                 │ near the front ─▶ waits for the next poll, which may show a turn that another proxy has called
//                 └ unknown, or its turn has come ─▶ waits for its visit in Redis

import type { SaleCounts } from '#proxy/common/contract/reports/sale-counts.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { RedisServer } from '#proxy/common/primitives/schema/redis.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { ReplicationState } from '#proxy/toolkit/redis/replicas.ts';
import { CustomerCaches, KnownCustomers, type Sent, slackOf, type Verdict, verdictOf } from './customers.ts';
import { knownCustomersKey, roomLimits } from './limits.ts';
import { Pace } from './pace.ts';
import { outcomes, stepSize } from './script.ts';
import { type Rules, SaleStore, type SaleStatus, type StoreReply } from './store.ts';

/** The settings of one filter. Several filters may name the same sale with different settings. */
export interface SaleSettings {
  readonly rules: Rules;
  readonly server: RedisServer;
  readonly scope: Pick<FilterScope, 'outbound' | 'count'>;
  readonly trouble: (error: unknown) => void;
  readonly onLoss: (status: SaleStatus) => void;
}

const unavailable: Verdict = { state: 'unavailable' };
const visitsPerCall = 500;
/** The pause between two polls for which requests wait. */
const quickPollMs = 100;

export class Sale {
  readonly customers: KnownCustomers;
  /** Null until Redis has responded once. */
  status: SaleStatus | null = null;
  isAway = false;
  /** Why the last call that failed did so. */
  fault = '';
  /** When the sale opens, on the thread's monotonic clock. */
  opensAt = -Infinity;
  pace: Pace;
  private readonly id: string;
  private readonly thread: DataThread;
  private readonly live = new Set<SaleSettings>();
  private settings: SaleSettings;
  private store: SaleStore | null = null;
  private readonly visits = new Map<string, PromiseWithResolvers<Verdict>>();
  private nextPoll: PromiseWithResolvers<void> | null = null;
  private heldRequests = 0;
  private isCalling = false;
  private calledAt = -Infinity;
  private reportedAt = -Infinity;
  private due: { readonly at: number; readonly cancel: () => void } | null = null;

  /** `id` is the namespace and the name of the sale. */
  constructor(id: string, thread: DataThread, settings: SaleSettings) {
    this.id = id;
    this.thread = thread;
    this.settings = settings;
    this.customers = new KnownCustomers(thread.once(knownCustomersKey, () => new CustomerCaches()));
    this.pace = new Pace(settings.rules);
  }

  get rules(): Rules {
    return this.settings.rules;
  }

  get replication(): ReplicationState | undefined {
    return this.store?.replication;
  }

  /** Null until Redis has responded once. */
  get counts(): SaleCounts | null {
    if (this.status === null) return null;
    const { waiting, admitted, claimed } = this.status;
    const { places } = this.rules;
    return { sale: this.id, waiting, admitted, left: places === undefined ? null : Math.max(0, places - claimed) };
  }

  /** If live filters disagree about a sale, the fewest places count, then the lowest rate, and then `maxActive`. */
  setLive(settings: SaleSettings, isLive: boolean): void {
    if (isLive) this.live.add(settings);
    else if (!this.live.delete(settings)) return;
    const [strictest = this.settings] = [...this.live].toReversed().toSorted(byStrictness);
    if (strictest.rules.opensAt !== this.rules.opensAt) this.customers.forgetWaiting();
    if (!sameValue(strictest.rules, this.rules)) this.pace = new Pace(strictest.rules);
    this.settings = strictest;
    this.callWithin(0);
  }

  judge(customer: string): Verdict | Promise<Verdict> {
    const known = this.recall(customer);
    if (known?.state === 'admitted') return known;
    // Within about three seconds of their turn, customers wait for a fresh status instead of being sent away.
    const isNearFront = known?.state === 'waiting' && known.position <= 100 + (this.rules.perMinute ?? 0) / 20;
    this.customers.markPresent(customer, this.thread.deps.now(), isNearFront ? 0 : roomLimits.presenceMs);
    if (this.isAway || this.heldRequests >= roomLimits.heldRequests) return known ?? unavailable;
    if (known === null) return this.hold(this.visit(customer));
    if (!isNearFront) return known;
    return this.hold(
      this.poll().then(() => this.recall(customer) ?? (this.isAway ? unavailable : this.visit(customer))),
    );
  }

  /** Resolves when the next call to Redis has ended, even if it has failed. A call that is in progress does not count. */
  poll(): Promise<void> {
    this.nextPoll ??= Promise.withResolvers();
    this.callWithin(this.calledAt + quickPollMs - this.thread.deps.now());
    return this.nextPoll.promise;
  }

  private recall(customer: string): Verdict | null {
    const { customers, status, rules, opensAt } = this;
    const now = this.thread.deps.now();
    // If Redis ended the session before its renewal arrived, the next customer would enter beyond `maxActive`.
    const marginMs = rules.maxActive === undefined || this.isAway ? 0 : roomLimits.graceMs;
    if (customers.isAdmitted(customer, rules.sessionMs, now, marginMs)) return { state: 'admitted' };
    return status === null ? null : customers.recall(customer, status, { now, opensAt }, rules);
  }

  private hold(verdict: Promise<Verdict>): Promise<Verdict> {
    this.heldRequests++;
    return verdict.finally(() => this.heldRequests--);
  }

  private visit(customer: string): Promise<Verdict> {
    const visit = this.visits.get(customer) ?? Promise.withResolvers<Verdict>();
    this.visits.set(customer, visit);
    this.callWithin(0);
    return visit.promise;
  }

  private callWithin(ms: number): void {
    const { now, timer } = this.thread.deps;
    const at = now() + ms;
    if (this.isCalling || (this.due !== null && this.due.at <= at)) return;
    this.due?.cancel();
    this.due = { at, cancel: timer(Math.max(0, ms), () => void this.call()) };
  }

  private async call(): Promise<void> {
    const { nextPoll, customers } = this;
    this.due = this.nextPoll = null;
    this.isCalling = true;
    this.calledAt = this.thread.deps.now();
    const visits = this.visits.keys().take(visitsPerCall).toArray();
    const sent = { visits, ...customers.reports(this.rules.sessionMs, this.calledAt) };
    const reply = await this.ask(sent);
    this.isCalling = false;
    this.isAway = reply === null;
    if (reply === null) {
      for (const { resolve } of this.visits.values()) resolve(unavailable);
      this.visits.clear();
    } else this.apply(reply, sent);
    nextPoll?.resolve();
    const isUnfinished = reply !== null && (reply.isLost || reply.hasMoreTurns || reply.sessions.length === stepSize);
    this.scheduleNext(isUnfinished || (reply !== null && customers.hasBacklog));
  }

  private async ask(sent: Sent): Promise<StoreReply | null> {
    const { rules, server, scope, trouble } = this.settings;
    if (this.store === null || !sameValue(this.store.server, server)) {
      this.store?.close();
      this.store = new SaleStore(this.id, server, { policy: scope.outbound, timer: this.thread.deps.timer });
    }
    const sessionMs = Math.ceil(rules.sessionMs + slackOf(rules.sessionMs));
    try {
      return await this.store.call({ rules: { ...rules, sessionMs }, memory: this.status, ...sent });
    } catch (error) {
      this.fault = messageOf(error);
      trouble(error);
      return null;
    }
  }

  private apply(reply: StoreReply, sent: Sent): void {
    const { now: clock, index, sendToMain } = this.thread.deps;
    const { status } = reply;
    const now = clock();
    this.status = status;
    this.pace.observe(status, now);
    this.opensAt = status.opensInMs === 0 ? -Infinity : this.calledAt + status.opensInMs;
    if (reply.isLost) this.settings.onLoss(status);
    this.customers.learn(reply, sent, now);
    for (const [at, customer] of sent.visits.entries()) {
      const code = reply.outcomes[at] ?? outcomes.full;
      if (code === outcomes.newlyAdmitted) this.settings.scope.count('admitted');
      this.visits.get(customer)?.resolve(verdictOf(code, status, this.rules));
      this.visits.delete(customer);
    }
    if (index !== 0 || now - this.reportedAt < roomLimits.pollMs / 2) return;
    this.reportedAt = now;
    sendToMain?.('saleCounts', this.counts);
  }

  private scheduleNext(hasBacklog: boolean): void {
    if (this.visits.size > 0 || (hasBacklog && this.live.size > 0)) this.callWithin(0);
    else if (this.nextPoll !== null) void this.poll();
    else if (this.live.size > 0) this.callWithin(roomLimits.pollMs);
    else this.store?.close();
  }
}

function byStrictness({ rules: a }: SaleSettings, { rules: b }: SaleSettings): number {
  const none = Number.MAX_SAFE_INTEGER;
  const by = (limit: 'places' | 'perMinute' | 'maxActive') => (a[limit] ?? none) - (b[limit] ?? none);
  return by('places') || by('perMinute') || by('maxActive');
}
