// The main thread's side of serving: applies changes from a source, one at a time.
//
//   change ─▶ ports: lock, look ─▶ names: resolve ─▶ counters: slots ─▶ data threads: prepare, commit
//                    │ rejected                                                │ rejected
//                    └──────────────────────▶ table, disk, verdict ◀──────────┘
//
// A listener whose port is in use is retried every ten seconds. The proxy is ready once an operator has sent a change,
// or once none has responded for five seconds and the units from disk are serving. In the second case a metric marks
// the proxy as stale. Features can make a new proxy wait longer (addGate).
//
// A proxy that keeps crashing on the units from disk (crash-count.ts) starts without them. It only loads them if no
// operator has sent a change within those five seconds.

import path from 'node:path';
import type { LiveChange, Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { schemeOfListener } from '#proxy/common/contract/units/stream-unit.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { TicketSecret, TicketSecrets } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { CrashCount } from '#proxy/runtime/sources/crash-count.ts';
import { loadUnits, openJournal, type Journal, type JournalStats } from '#proxy/runtime/sources/disk.ts';
import type { ApplyResult, UnitSink, UnitTable as SentTable } from '#proxy/runtime/sources/source.ts';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import type { Resolver } from '#proxy/common/primitives/net/resolver.ts';
import type { ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import { containEach, unitOwner } from '#proxy/common/process/contain.ts';
import { takeLock, type AddressLock } from './address-lock.ts';
import { addressText } from '#proxy/runtime/threads/bind-rejection.ts';
import { Addresses } from './addresses.ts';
import { withWholeGroups } from './pipeline-groups.ts';
import { applyPlan } from './apply-plan.ts';
import { BuildRetries } from './build-retries.ts';
import { ChangeQueue, type QueuedChange } from './change-queue.ts';
import { Fleet } from './fleet/fleet.ts';
import { FormerUnits } from './former/former-units.ts';
import { Breakers } from './metrics/breakers.ts';
import { easegressCounters } from './metrics/easegress-slots.ts';
import { FilterEvents } from './metrics/filter-events.ts';
import type { MeshClient } from '#proxy/upstream/connections/mesh-client.ts';
import { LiveStates } from './fleet/live-states.ts';
import { NamesInUse } from './names.ts';
import { planChange, type PlanDeps } from './plan.ts';
import { PoolMonitor } from './pool-monitor.ts';
import { SharedMemory } from '#proxy/runtime/threads/shared-memory.ts';
import type { PrepareStep } from '#proxy/runtime/threads/thread-messages.ts';
import type { ThreadGroup } from '#proxy/runtime/threads/threads.ts';
import { isRejection, readUnit } from '#proxy/runtime/worker/read-unit.ts';
import { acceptedOf, UnitTable } from './unit-table.ts';
import { UnreadUnits } from '#proxy/runtime/sources/unread/unread-units.ts';
import { StoredTotals } from '#proxy/limits/usage/stored-totals.ts';
import type { Timer } from '#proxy/common/process/clock.ts';

export interface RuntimeSettings {
  /** Names this proxy in live states. */
  readonly instanceId?: string;
  /** `` = nothing is kept on disk. */
  readonly stateDir: string;
  readonly portOffset: number;
  readonly address?: string;
  /** How long a removed listener keeps serving. Its address stays locked for that time. */
  readonly grace: number;
  /** Milliseconds until a listener that could not bind is tried again. Also the first pause after a failed `create`. */
  readonly retryMs?: number;
  /** The operator in the same process reports rejected units, so they are not logged here. */
  readonly callerReportsRejections?: boolean;
  readonly easegressMetrics?: boolean;
}

export interface RuntimeDeps {
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly timer: Timer;
  readonly resolver: (changed: (names: Readonly<Record<string, readonly string[]>>) => void) => Resolver;
  readonly series: SeriesTable;
  /** For health checks. */
  readonly connectPolicy: ConnectPolicy;
  readonly mesh?: MeshClient;
  /** Called before the data threads build a change. */
  readonly applying?: (change: UnitChange, running: UnitTable['accepted']) => void;
  readonly applied?: (units: number) => void;
  /** The ticket secrets for threads that start later; absent if no fleet secret is distributed. */
  readonly tickets?: TicketSecrets;
  readonly threads: (full: (index: number) => PrepareStep, memory: SharedMemory, pools: PoolMonitor) => ThreadGroup;
}

export interface Runtime extends UnitSink, AsyncDisposable {
  /** Why the proxy is not ready, or null. */
  notReady(): string | null;
  addGate(gate: ReadinessGate): void;
  /** Replaces the timer that has the same key. All timers end with the runtime. */
  setTimer(key: string, ms: number, fn: () => void): void;
  /** True while serving the units from disk because no operator has responded. */
  readonly stale: boolean;
  readonly units: UnitTable;
  readonly unread: UnreadUnits;
  readonly former: FormerUnits;
  readonly totals: readonly StoredTotals[];
  readonly fleet: Fleet;
  readonly states: LiveStates;
  readonly threads: ThreadGroup;
  readonly memory: SharedMemory;
  readonly breakers: Breakers;
  readonly pools: PoolMonitor;
  /** Statistics for the units on disk; null = none are stored. */
  readonly disk: JournalStats | null;
  addressOf(listener: string): Address | null;
  /** Asks DNS again for the names of servers that could not be reached. */
  recheckNames(failures: readonly ServerFailures[]): void;
  /**
   * Shuts down gracefully. Keeps accepting connections for the grace period, and stays ready for that time unless
   * `readyUntil` overrides it. Then closes the listeners and gives requests `deadlineMs` to finish.
   */
  drain(graceMs: number, deadlineMs: number, readyUntil?: ReadyUntil): Promise<void>;
}

/** Keeps a new proxy unready. */
export interface ReadinessGate {
  /** Called when the first units are served, from disk or from an operator. */
  begin(): void;
  notReady(): string | null;
}

export type ReadyUntil = 'close' | 'sigterm';

const defaultRetryMs = 10_000;
const operatorTimeoutMs = 5_000;
const expireMs = 30_000;
/** A proxy that has served the units from disk for this long is not in a crash loop. */
const steadyMs = 60_000;

/** Resolves once the units from disk, if any, are serving. */
export async function createRuntime(settings: RuntimeSettings, deps: RuntimeDeps): Promise<Runtime> {
  await using failed = new AsyncDisposableStack();
  const runtime = failed.use(new MainRuntime(settings, deps));
  await runtime.start();
  failed.move();
  return runtime;
}

class MainRuntime implements Runtime {
  onVerdict: ((result: ApplyResult) => void) | null = null;
  readonly units = new UnitTable();
  readonly unread = new UnreadUnits((name) => this.units.accepted.get(name));
  readonly former = new FormerUnits(this.units, () => this.unread.outdated);
  readonly states = new LiveStates({
    proxy: () => this.settings.instanceId ?? 'proxy',
    ofThreads: () => this.threads.states(),
    unit: (name) => this.units.accepted.get(name),
  });
  readonly fleet: Fleet;
  readonly threads: ThreadGroup;
  readonly memory: SharedMemory;
  readonly breakers: Breakers;
  readonly pools: PoolMonitor;
  readonly totals: readonly StoredTotals[];
  private readonly settings: RuntimeSettings;
  private readonly deps: RuntimeDeps;
  private readonly addresses: Addresses;
  private readonly names = new NamesInUse();
  private readonly events: FilterEvents;
  private readonly resolver: Resolver;
  private readonly planDeps: PlanDeps;
  private readonly queue = new ChangeQueue<ApplyResult>((change) => this.applyOne(change));
  private readonly buildRetries: BuildRetries;
  private readonly timers = new Map<string, () => void>();
  /** Listeners whose address has been logged. */
  private readonly open = new Set<string>();
  private readonly gates: ReadinessGate[] = [];
  private journal: Journal | null = null;
  private crashes: CrashCount | null = null;
  /** In a crash loop, the journal is opened late: by an operator's first change, or when the wait for one ends. */
  private opening: Promise<void> | null = null;
  /**
   * Units that were loaded from disk late. An operator that got this proxy's table earlier does not know them, and would
   * never remove them, so its next change does.
   */
  private unreported: ReadonlySet<string> = new Set();
  private stateLock: AddressLock | null = null;
  private clusterRelease: string | undefined;
  private fromOperator = false;
  private fromDisk = false;
  private waitedForOperator = false;
  private ending = false;

  constructor(settings: RuntimeSettings, deps: RuntimeDeps) {
    this.settings = settings;
    this.deps = deps;
    this.fleet = new Fleet(deps);
    this.addresses = new Addresses(settings.portOffset, settings.address);
    this.memory = new SharedMemory(deps.series, deps.series.threadCount);
    this.totals = Array.from(this.memory.budgets, ([topic, table]) => new StoredTotals(topic, table, deps));
    this.pools = new PoolMonitor({
      log: deps.log,
      upstream: {
        now: deps.now,
        timer: deps.timer,
        random: Math.random,
        connectPolicy: deps.connectPolicy,
        mesh: deps.mesh,
      },
      arena: this.memory.main,
      unit: (name) => this.units.accepted.get(name),
      resolved: () => this.resolver.current(),
      post: (news) => this.threads.post({ type: 'servers', news }),
    });
    this.resolver = deps.resolver((names) => {
      this.threads.post({ type: 'resolved', names });
      this.pools.namesResolved(names);
    });
    this.threads = deps.threads((index) => this.fullStep(index), this.memory, this.pools);
    this.buildRetries = new BuildRetries({
      units: this.units,
      threads: this.threads,
      log: deps.log,
      firstPauseMs: settings.retryMs,
      setTimer: (key, ms, run) => this.setTimer(key, ms, run),
      offer: (unit) => this.retry([unit]),
    });
    this.threads.observer = this.buildRetries;
    this.breakers = new Breakers(this.memory.arena);
    this.events = new FilterEvents(deps.series, settings.easegressMetrics === true ? easegressCounters : undefined);
    const { addresses, names, resolver, events, memory } = this;
    this.states.add(() => names.states(resolver));
    this.planDeps = { addresses, names, resolver, series: deps.series, events, memory, timer: deps.timer };
  }

  async start(): Promise<void> {
    const { stateDir } = this.settings;
    const { log } = this.deps;
    await this.threads.started();
    if (stateDir !== '') {
      this.stateLock = await takeLock(`state/${sha256(path.resolve(stateDir)).toString('hex', 0, 16)}`);
      if (this.stateLock === null) throw new Error(`another proxy already uses ${stateDir}`);
      for (const totals of this.totals) await totals.open(stateDir);
      this.crashes = await CrashCount.open(stateDir);
      if (this.crashes.isLooping)
        log.warn({}, 'the proxy keeps crashing on the units from disk; asking an operator first');
      else await this.restore();
    }
    this.setTimer('operator', operatorTimeoutMs, () => void this.endWaitForOperator());
    this.setTimer('expire', expireMs, () => this.expireSeries());
  }

  recheckNames(failures: readonly ServerFailures[]): void {
    this.names.recheck(failures, this.resolver);
  }

  private async endWaitForOperator(): Promise<void> {
    if (this.crashes?.isLooping === true) await (this.opening ??= this.restore());
    this.waitedForOperator = true;
    if (this.stale) this.deps.log.warn({}, 'no operator responds; serving units from disk');
  }

  /** Serves the units from disk, and stores all later changes. */
  private async restore(): Promise<void> {
    const { log } = this.deps;
    const { version, units } = await loadUnits(this.settings.stateDir, log);
    this.units.keep(units.values());
    if (units.size > 0) {
      await this.crashes?.begin();
      if (this.crashes?.isLooping === true) this.unreported = new Set(units.keys());
      const { rejected } = await this.queue.push({ version, upserts: [...units.values()], removes: [] });
      log.info({ units: units.size, rejected: rejected.length }, 'serving units from disk');
      this.fromDisk = true;
      for (const gate of this.gates) gate.begin();
      this.setTimer('steady', steadyMs, () => this.crashes?.reset());
    }
    await this.openJournal();
  }

  /** Replaces the file with the current units. */
  private async openJournal(): Promise<void> {
    const { log, now } = this.deps;
    const state = () => ({ version: this.units.lastGoodVersion, units: this.units.lastGood() });
    this.journal = await openJournal({ dir: this.settings.stateDir, log, now, state });
  }

  async apply(sent: UnitChange): Promise<ApplyResult> {
    if (this.crashes?.isLooping === true) await (this.opening ??= this.openJournal());
    const change = this.unreported.size === 0 ? sent : { ...sent, removes: [...sent.removes, ...this.unreported] };
    this.unreported = new Set();
    this.clusterRelease = sent.clusterRelease;
    const result = await this.queue.push(change);
    if (!this.fromOperator) this.crashes?.reset();
    if (!this.fromOperator && this.notReady() !== null) for (const gate of this.gates) gate.begin();
    this.fromOperator = true;
    return result;
  }

  live(offered: LiveChange): void {
    const names = [...offered.upserts.map(({ name }) => name), ...offered.removes];
    const isAnyRejected = (): boolean => names.some((name) => this.units.rejected.has(name));
    const wasAnyRejected = isAnyRejected();
    const change = this.units.lasting(this.unread.resolveLive(offered), Date.now());
    this.threads.post({ type: 'live', change });
    this.units.applyLive(change);
    containEach(change.upserts, unitOwner, (upserts) => this.pools.apply({ ...change, upserts }));
    this.journal?.append({ version: this.units.lastGoodVersion, upserts: change.upserts, removes: change.removes });
    // Live changes have no ack of their own.
    if (wasAnyRejected || isAnyRejected()) this.onVerdict?.(this.verdict());
  }

  tickets(secret: TicketSecret): void {
    if (this.deps.tickets?.take(secret, Date.now()) === true) this.threads.post({ type: 'tickets', secret });
  }

  table(): SentTable {
    if ([...this.unreported].some((name) => this.units.accepted.has(name))) this.unreported = new Set();
    return this.unread.asSent(this.former.asSent(this.units.sent()));
  }

  largeContent(digest: string): unknown {
    return this.units.largeContent(digest);
  }

  addGate(gate: ReadinessGate): void {
    this.gates.push(gate);
    if (this.fromDisk) gate.begin();
  }

  notReady(): string | null {
    if (this.ending) return 'shutting down';
    const [awaited] = this.gates.flatMap((gate) => gate.notReady() ?? []);
    if (awaited !== undefined) return awaited;
    if (this.fromOperator) return null;
    if (!this.waitedForOperator) return 'waiting for an operator';
    return this.fromDisk ? null : 'no operator has responded, and there are no units on disk';
  }

  get stale(): boolean {
    return this.fromDisk && !this.fromOperator && this.waitedForOperator;
  }

  get disk(): JournalStats | null {
    return this.journal;
  }

  addressOf(listener: string): Address | null {
    return this.units.accepted.has(listener) ? this.addresses.of(listener) : null;
  }

  async drain(graceMs: number, deadlineMs: number, readyUntil: ReadyUntil = 'close'): Promise<void> {
    if (readyUntil === 'sigterm' || graceMs === 0) this.ending = true;
    else this.setTimer('ending', graceMs, () => (this.ending = true));
    const { connections, requests, tunnels } = await this.threads.drain(graceMs, deadlineMs);
    const fields = { cutConnections: connections, cutRequests: requests, cutTunnels: tunnels };
    if (requests + tunnels === 0) this.deps.log.info(fields, 'proxy has drained');
    else this.deps.log.warn(fields, 'proxy has drained; the deadline aborted requests that were still in progress');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ending = true;
    for (const cancel of this.timers.values()) cancel();
    this.timers.clear();
    this.fleet[Symbol.dispose]();
    this.resolver.dispose();
    this.pools[Symbol.dispose]();
    await this.threads[Symbol.asyncDispose]();
    await this.opening;
    await this.journal?.[Symbol.asyncDispose]();
    if (this.fromDisk) this.crashes?.reset();
    for (const totals of this.totals) await totals[Symbol.asyncDispose]();
    await this.addresses[Symbol.asyncDispose]();
    await this.stateLock?.release();
  }

  private verdict(): ApplyResult {
    const { version, rejected } = this.units.verdict();
    return { version, rejected: [...rejected, ...this.unread.rejections, ...this.former.rejections] };
  }

  private async applyOne({ retries, ...change }: QueuedChange): Promise<ApplyResult> {
    // Too late: data threads are closing their listeners. The operator sees that this version is not the one it sent.
    if (this.ending) return this.verdict();
    const retried = retries.flatMap((name) => this.units.rejected.get(name)?.unit ?? []);
    const upserts = retried.length === 0 ? change.upserts : [...change.upserts, ...retried];
    const resolved = this.unread.resolve({ ...change, upserts, version: change.version ?? this.units.version });
    this.former.begin(resolved, this.clusterRelease);
    const news = withWholeGroups(this.units.news(this.units.lasting(resolved, Date.now())), this.units);
    if (news.upserts.length === 0 && news.removes.length === 0) {
      this.units.apply(news, []);
      this.journal?.append({ version: this.units.lastGoodVersion, upserts: [], removes: [] });
      return this.verdict();
    }
    for (const name of news.removes) this.cancelTimer(releaseOf(name));
    for (const unit of news.upserts) this.cancelTimer(releaseOf(unit.name));
    this.deps.applying?.(news, this.units.accepted);
    const plan = await planChange(news, this.planDeps);
    const { threads, units, former, resolver } = this;
    const applied = await applyPlan(plan, { threads, units, former, resolver, log: this.deps.log });
    this.settle(applied.change, applied.rejected);
    this.deps.applied?.(news.upserts.length);
    return this.verdict();
  }

  /** Bookkeeping after a change has taken effect. */
  private settle(change: UnitChange, rejections: readonly Rejection[]): void {
    const accepted = acceptedOf(change.upserts, new Map(rejections.map((rejection) => [rejection.unit, rejection])));
    const { version, removes } = change;
    this.journal?.append({ version: this.units.lastGoodVersion, upserts: accepted, removes });
    containEach(accepted, unitOwner, (upserts) => {
      this.names.settle(upserts, removes, this.resolver);
      this.breakers.settle(upserts, removes);
      this.events.settle(upserts, removes);
      this.pools.apply({ upserts, removes });
    });
    this.events.removeUnused();
    for (const unit of accepted) this.logListening(unit);
    for (const name of removes) {
      this.deps.series.remove(name);
      if (this.addresses.of(name) !== null) {
        this.setTimer(releaseOf(name), this.settings.grace, () => void this.release(name));
      }
    }
    for (const rejection of rejections) {
      // Release an address that a thread could not bind. Others may take it, and the retry checks it again.
      if (!this.units.accepted.has(rejection.unit)) void this.release(rejection.unit);
      const level = this.settings.callerReportsRejections === true ? 'debug' : 'warn';
      this.deps.log[level]({ unit: rejection.unit, diagnostics: rejection.diagnostics, version }, 'unit is rejected');
    }
    this.buildRetries.review();
    if (this.units.unbound().length > 0) {
      this.setTimer('retry', this.settings.retryMs ?? defaultRetryMs, () => void this.retry(this.units.unbound()));
    }
  }

  private logListening(wire: WireUnit): void {
    const address = this.addresses.of(wire.name);
    if (address === null || this.open.has(wire.name)) return;
    const unit = readUnit(wire);
    if (isRejection(unit) || unit.kind !== 'listener') return;
    this.open.add(wire.name);
    const scheme = schemeOfListener(unit.content);
    const url = `${scheme}://${addressText(address.host === '' ? 'localhost' : address.host, address.port)}/`;
    this.deps.log.info({ address: addressText(address.host, address.port), url }, 'listening');
  }

  /** Called once the data threads have closed the listener. */
  private async release(listener: string): Promise<void> {
    const address = this.addresses.of(listener);
    if (this.open.delete(listener) && address !== null) {
      this.deps.log.info({ address: addressText(address.host, address.port) }, 'no longer listening');
    }
    this.memory.remove(listener);
    await this.addresses.release(listener);
  }

  /** Offers the data threads these rejected units again. */
  private async retry(names: readonly string[]): Promise<void> {
    const before = this.verdict().rejected.length;
    const result = await this.queue.again(names);
    if (result.rejected.length !== before) this.onVerdict?.(result);
  }

  private fullStep(index: number): PrepareStep {
    return {
      change: { version: this.units.version, upserts: [...this.units.accepted.values()], removes: [] },
      resolved: this.resolver.current(),
      shared: this.memory.blocks(index),
      series: this.deps.series.assignments(),
      addresses: this.addresses.all(),
      servers: this.pools.verdicts(),
    };
  }

  private expireSeries(): void {
    const names = this.deps.series.expire();
    if (names.length > 0) this.threads.post({ type: 'releaseSeries', names });
    this.setTimer('expire', expireMs, () => this.expireSeries());
  }

  setTimer(key: string, ms: number, fn: () => void): void {
    this.cancelTimer(key);
    if (this.ending) return;
    this.timers.set(
      key,
      this.deps.timer(ms, () => {
        this.timers.delete(key);
        fn();
      }),
    );
  }

  private cancelTimer(key: string): void {
    this.timers.get(key)?.();
    this.timers.delete(key);
  }
}

function releaseOf(listener: string): string {
  return `release ${listener}`;
}
