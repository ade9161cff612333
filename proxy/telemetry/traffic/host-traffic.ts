// Counts a data thread's requests by host and route, for the operator's question `hostTraffic`. The counts of the last
// five minutes are kept for every host that has an owner. While an operator watches a host, the host's requests are also
// counted by the second, and its errors by cause.

import {
  addCause,
  addCounts,
  addSteps,
  addToSecond,
  type Counts,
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
import { OpenRequests } from '#proxy/telemetry/metrics/open-requests.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { HostCounts, type Tally } from './host-counts.ts';
import { causeOf, requestOutcome } from './request-outcome.ts';

export interface HostTrafficDeps {
  /** Seconds on the clock of the meters: now, or at a value of `performance.now()`. */
  readonly now: (ms?: number) => number;
  readonly timer: (ms: number, run: () => void) => unknown;
  /** Each route of a host counts as one. */
  readonly maxHosts: number;
  /** Called with the number of hosts whose counts were dropped for lack of room. */
  readonly dropped: (count: number) => void;
}

interface Watch extends Tally, Pick<WatchedHost, 'listeners' | 'owners' | 'route'> {
  readonly pattern: CompiledHost;
  askedAt: number;
}

type Place = Pick<RequestRecord, 'authority' | 'listener' | 'owner'>;

const noRoute = -1;
const maxDriftSeconds = 0.5;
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
  readonly openRequests = new OpenRequests();
  private readonly deps: HostTrafficDeps;
  /** Reused for every request that add() counts. */
  private readonly sample = noCounts();
  /** The counts by authority. Counts of the same authority for other routes and listeners are linked through `sibling`. */
  private readonly hosts = new Map<string, HostCounts>();
  private size = 0;
  private sweptAt = 0;
  private readonly watches = new Map<string, Watch>();
  private readonly patterns = new HostIndex<Watch>((a, b) => compareText(a.traffic.id, b.traffic.id));

  constructor(deps: HostTrafficDeps) {
    this.deps = deps;
  }

  /**
   * Counts a request that has ended at the time `now`. Returns its counts, or null if its host is not counted. `likely` is
   * the result for the last request of the same route, and mostly saves the lookup.
   */
  add(record: RequestRecord, now: number, likely: HostCounts | null = null): HostCounts | null {
    const route = record.path?.key ?? noRoute;
    const isSame =
      likely?.foundAt === Math.floor(now) && likely.route === route && likely.authority === record.authority;
    const host = isSame ? likely : this.find(record, route, now);
    if (host === null) return null;
    const outcome = requestOutcome(record);
    const began = now - record.durationMs / 1000;
    if (outcome === 'succeeded' && record.counted === undefined && host.tryAddSuccess(Math.floor(began))) return host;
    const { sample } = this;
    const isError = outcome === 'failed' || outcome === 'refused';
    sample.requests = record.counted === undefined ? 1 : 0;
    sample.open = record.counted === 'open' ? -1 : 0;
    sample.errors = isError ? 1 : 0;
    sample.abandoned = outcome === 'abandoned' ? 1 : 0;
    sample.cached = outcome === 'cached' ? 1 : 0;
    const cause = isError && host.tallies !== null ? causeOf(record, outcome) : null;
    count(host, began, sample, cause);
    return host;
  }

  answer({ watches }: HostTrafficQuery): HostTraffic[] {
    const now = this.deps.now();
    this.countOpenRequests(now);
    const added = watches.filter(({ id }) => !this.watches.has(id));
    for (const watch of added) this.start(watch, now);
    if (added.length > 0) for (const host of this.all()) this.attachWatches(host, now);
    return watches.flatMap(({ id, ageMs }) => {
      const watch = this.watches.get(id);
      if (watch === undefined) return [];
      const { traffic } = watch;
      watch.askedAt = now;
      watch.traffic = noTraffic(id);
      // The operator reads the seconds by its own clock, so the watch follows that clock if the two drift apart.
      if (Math.abs(now - ageMs / 1000 - watch.changedAt) > maxDriftSeconds) watch.changedAt = now - ageMs / 1000;
      return hasCounts(traffic) ? [traffic] : [];
    });
  }

  /** Counts each open request once. Only its outcome is added when it ends. */
  private countOpenRequests(now: number): void {
    for (const request of this.openRequests) {
      const { authority, listener, owner, path, exchange, answered, counted } = request;
      if (owner === '' || (counted === 'open' && !answered)) continue;
      // A response that has begun needs no further look, so streams do not add to the cost of later questions.
      if (answered) this.openRequests.remove(request);
      const host = this.find({ authority, listener: listener.name, owner }, path?.key ?? noRoute, now);
      if (host === null) continue;
      const counts = counted === 'open' ? { requests: 0, open: -1 } : { requests: 1, open: answered ? 0 : 1 };
      count(host, this.deps.now(exchange.startedAt), { ...noCounts(), ...counts }, null);
      request.counted = answered ? 'answered' : 'open';
    }
  }

  /** Returns or creates the counts. Null if the table is full, or if the host has never had an owner on this listener. */
  private find(place: Place, route: number, now: number): HostCounts | null {
    let host = this.hosts.get(place.authority) ?? null;
    let formerOwner = '';
    for (; host !== null; host = host.sibling) {
      if (host.listener !== place.listener) continue;
      if (host.route === route) break;
      formerOwner ||= host.owner || host.formerOwner;
    }
    if (host === null)
      return place.owner === '' && formerOwner === '' ? null : this.create(place, route, formerOwner, now);
    if (host.owner !== place.owner) this.setOwners(host, place.owner, host.owner, now);
    host.foundAt = Math.floor(now);
    return host;
  }

  private create(
    { authority, listener, owner }: Place,
    route: number,
    formerOwner: string,
    now: number,
  ): HostCounts | null {
    if (now - this.sweptAt >= stepSeconds) this.sweep(now);
    if (this.size >= this.deps.maxHosts) return null;
    // The copy keeps the table from retaining the request's head, of which the authority is a slice.
    const host = new HostCounts(Buffer.from(authority).toString(), listener, route);
    this.insert(host);
    this.setOwners(host, owner, formerOwner, now);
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
      if (host.requestsOfFiveMinutes(now) >= (isFull ? quietRequests : 1)) this.insert(host);
    }
    if (isFull) this.deps.dropped(Math.max(1, all.length - this.size));
  }

  private all(): HostCounts[] {
    const all: HostCounts[] = [];
    for (const first of this.hosts.values())
      for (let host: HostCounts | null = first; host !== null; host = host.sibling) all.push(host);
    return all;
  }

  private setOwners(host: HostCounts, owner: string, formerOwner: string, now: number): void {
    host.formerOwner = formerOwner;
    host.owner = owner;
    if (this.watches.size > 0) this.attachWatches(host, now);
  }

  private start({ id, ageMs, host, listeners, owners, route }: WatchedHost, now: number): void {
    const pattern = host === null ? anyHost : compileHost(host);
    const watch = {
      pattern,
      listeners,
      owners,
      route,
      changedAt: now - ageMs / 1000,
      askedAt: now,
      traffic: noTraffic(id),
    };
    if (this.watches.size === 0) this.scheduleExpiry();
    this.watches.set(id, watch);
    this.patterns.add(pattern, watch);
  }

  /** Adds the host to the watches that cover it, together with the host's counts from before the change. */
  private attachWatches(host: HostCounts, now: number): void {
    const found: Watch[] = [];
    this.patterns.collect(hostOf(host.authority) ?? '', found);
    for (const watch of found) {
      const { pattern, listeners, owners, route = host.route, changedAt, traffic } = watch;
      const isOwn = pattern.kind === 'exact' || owners.includes(host.owner) || owners.includes(host.formerOwner);
      const isCovered = isOwn && route === host.route && listeners.includes(host.listener);
      if (!isCovered || host.tallies?.includes(watch) === true) continue;
      (host.tallies ??= []).push(watch);
      // If a watch starts late, the step that contains the change already has many requests from after the change, and
      // is left out.
      const isLate = now - changedAt > lagSeconds;
      const steps = host.steps(changedAt);
      for (const step of steps.slice(isLate ? 1 : 0)) addCounts(traffic.before, step);
      addSteps(
        traffic.steps,
        steps.slice(1).map(({ requests, errors }) => [requests, errors]),
      );
      host.sumSeconds(traffic.shortlyBefore, ...shortlyBefore(changedAt));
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

function count(host: HostCounts, began: number, counts: Counts, cause: ErrorCause | null): void {
  host.add(Math.max(0, Math.floor(began)), counts);
  if (host.tallies !== null) for (const tally of host.tallies) addToTally(tally, began, counts, cause);
}

function addToTally({ changedAt, traffic }: Tally, began: number, counts: Counts, cause: ErrorCause | null): void {
  if (began >= changedAt) {
    addCounts(traffic.after, counts);
    addToSecond(traffic, Math.floor(began - changedAt), counts);
    if (cause !== null) addCause(traffic.causes, { ...cause });
    return;
  }
  // A request that began before the change was served by the previous configuration.
  const [first, last] = shortlyBefore(changedAt);
  addCounts(traffic.before, counts);
  if (began >= first && began < last + 1) addCounts(traffic.shortlyBefore, counts);
}

/** The first and the last second of the time shortly before a change. */
function shortlyBefore(changedAt: number): [first: number, last: number] {
  const last = Math.floor(changedAt) - lagSeconds;
  return [last - shortlyBeforeSeconds + 1, last];
}

function hasCounts({ before, seconds }: HostTraffic): boolean {
  return before.requests + before.errors + before.abandoned + before.cached > 0 || seconds.length > 0;
}
