// Counts a data thread's requests by host, for the operator's question `hostTraffic`. The counts of the last five
// minutes are kept for every host that has an owner. While an operator watches a host, the host's errors are also
// counted by cause.

import {
  addCause,
  type ErrorCause,
  type HostTraffic,
  type HostTrafficQuery,
  noCounts,
  noTraffic,
  type WatchedHost,
} from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import { anyHost, type CompiledHost, compileHost, hostOf } from '#proxy/router/hosts/host.ts';
import { HostIndex } from '#proxy/router/hosts/host-index.ts';
import { answeringCall, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { HostCounts, type Tally } from './host-counts.ts';

export interface HostTrafficDeps {
  /** Seconds on the clock of the meters. */
  readonly now: () => number;
  readonly timer: (ms: number, run: () => void) => unknown;
  readonly maxHosts: number;
  /** Called with the number of hosts whose counts were dropped for lack of room. */
  readonly dropped: (count: number) => void;
}

interface Watch extends Tally, Pick<WatchedHost, 'listeners' | 'owners'> {
  readonly pattern: CompiledHost;
  askedAt: number;
}

/** A watch ends if no operator has asked for it for this long. */
const watchSeconds = 15;
/**
 * A full table drops the hosts with fewer requests than this in five minutes, because clients can invent any number of
 * hosts under a wildcard.
 */
const quietRequests = 20;
/**
 * Another operator replica may have pushed the change before the question arrives. So the last seconds before
 * `changedAt` may already show the effect of the change, and do not count as the time shortly before it.
 */
const lagSeconds = 2;
const shortlyBeforeSeconds = 4;

export class HostTrafficTable {
  private readonly deps: HostTrafficDeps;
  /** The counts by authority. Counts of the same authority on other listeners are linked through `sibling`. */
  private readonly hosts = new Map<string, HostCounts>();
  private size = 0;
  private sweptAt = 0;
  private readonly watches = new Map<string, Watch>();
  private readonly patterns = new HostIndex<Watch>((a, b) => compareText(a.traffic.id, b.traffic.id));

  constructor(deps: HostTrafficDeps) {
    this.deps = deps;
  }

  /** `errors` is 0 or 1. Returns null if the host is not counted. */
  add(record: RequestRecord, now: number, errors: number): HostCounts | null {
    let host = this.hosts.get(record.authority) ?? null;
    while (host !== null && host.listener !== record.listener) host = host.sibling;
    host ??= this.create(record, now);
    if (host === null) return null;
    if (host.owner !== record.owner) this.changeOwner(host, record.owner, now);
    host.add(Math.floor(now), errors);
    if (host.tallies !== null) for (const tally of host.tallies) addToTally(tally, record, now, errors);
    return host;
  }

  answer({ watches }: HostTrafficQuery): HostTraffic[] {
    const now = this.deps.now();
    const added = watches.filter(({ id }) => !this.watches.has(id));
    for (const watch of added) this.start(watch, now);
    if (added.length > 0) for (const host of this.all()) this.attachWatches(host, now);
    return watches.flatMap(({ id }) => {
      const watch = this.watches.get(id);
      if (watch === undefined) return [];
      const { traffic } = watch;
      watch.askedAt = now;
      watch.traffic = noTraffic(id);
      return traffic.before.requests + traffic.after.requests === 0 ? [] : [traffic];
    });
  }

  private create({ authority, listener, owner }: RequestRecord, now: number): HostCounts | null {
    if (owner === '') return null;
    if (now - this.sweptAt >= stepSeconds) this.sweep(now);
    if (this.size >= this.deps.maxHosts) return null;
    // The copy keeps the table from retaining the request's head, of which the authority is a slice.
    const host = new HostCounts(Buffer.from(authority).toString(), listener);
    this.insert(host);
    return host;
  }

  private insert(host: HostCounts): void {
    host.sibling = this.hosts.get(host.authority) ?? null;
    this.hosts.set(host.authority, host);
    this.size++;
  }

  /** Forgets idle hosts, and in a full table also quiet ones. */
  private sweep(now: number): void {
    const isFull = this.size >= this.deps.maxHosts;
    const all = this.all();
    this.sweptAt = now;
    this.size = 0;
    this.hosts.clear();
    for (const host of all) {
      const past = noCounts();
      host.sumFiveMinutes(past, now);
      if (past.requests >= (isFull ? quietRequests : 1)) this.insert(host);
    }
    if (isFull) this.deps.dropped(Math.max(1, all.length - this.size));
  }

  private all(): HostCounts[] {
    const all: HostCounts[] = [];
    for (const first of this.hosts.values())
      for (let host: HostCounts | null = first; host !== null; host = host.sibling) all.push(host);
    return all;
  }

  private changeOwner(host: HostCounts, owner: string, now: number): void {
    host.formerOwner = host.owner;
    host.owner = owner;
    if (this.watches.size > 0) this.attachWatches(host, now);
  }

  private start({ id, ageMs, host, listeners, owners }: WatchedHost, now: number): void {
    const pattern = host === null ? anyHost : compileHost(host);
    const watch = { pattern, listeners, owners, changedAt: now - ageMs / 1000, askedAt: now, traffic: noTraffic(id) };
    if (this.watches.size === 0) this.scheduleExpiry();
    this.watches.set(id, watch);
    this.patterns.add(pattern, watch);
  }

  /** Adds the host to the watches that cover it, together with the host's counts from before the change. */
  private attachWatches(host: HostCounts, now: number): void {
    const found: Watch[] = [];
    this.patterns.collect(hostOf(host.authority) ?? '', found);
    for (const watch of found) {
      const { pattern, listeners, owners, changedAt, traffic } = watch;
      const isOwn = pattern.kind === 'exact' || owners.includes(host.owner) || owners.includes(host.formerOwner);
      if (!isOwn || !listeners.includes(host.listener) || host.tallies?.includes(watch) === true) continue;
      (host.tallies ??= []).push(watch);
      // If a watch starts late, the step that contains the change already has many requests from after the change, and
      // is left out.
      host.sumFiveMinutes(traffic.before, now - changedAt > lagSeconds ? changedAt - stepSeconds : changedAt);
      const last = Math.floor(changedAt) - lagSeconds;
      host.sumSeconds(traffic.shortlyBefore, last - shortlyBeforeSeconds + 1, last);
    }
  }

  private scheduleExpiry(): void {
    this.deps.timer(watchSeconds * 1000, () => {
      const now = this.deps.now();
      for (const [id, watch] of this.watches) {
        if (now - watch.askedAt < watchSeconds) continue;
        this.watches.delete(id);
        this.patterns.remove(watch.pattern, watch);
      }
      for (const host of this.all()) {
        const active = host.tallies?.filter((tally) => this.watches.get(tally.traffic.id) === tally) ?? [];
        host.tallies = active.length === 0 ? null : active;
      }
      if (this.watches.size > 0) this.scheduleExpiry();
    });
  }
}

function addToTally({ changedAt, traffic }: Tally, record: RequestRecord, now: number, errors: number): void {
  // A request that began before the change was served by the previous configuration.
  if (now - record.durationMs / 1000 < changedAt) return;
  traffic.after.requests++;
  traffic.after.errors += errors;
  if (errors > 0) addCause(traffic.causes, causeOf(record));
}

function causeOf(record: RequestRecord): ErrorCause {
  const { status, error, errorLayer, rule, pipeline, traces } = record;
  const cause = { status, error: error ?? '', rule, pipeline, filter: '', count: 1 };
  if (error === null ? answeringCall(record) !== null : errorLayer !== 'pipeline') return cause;
  // The filter that ended a flow with a result made the response. Filters may run after it, in other pipelines.
  const trace = traces.find(({ steps }) => Boolean(steps.at(-1)?.result)) ?? traces.at(-1);
  const step = trace?.steps.at(-1);
  return trace === undefined || step === undefined ? cause : { ...cause, pipeline: trace.unit, filter: step.node };
}
