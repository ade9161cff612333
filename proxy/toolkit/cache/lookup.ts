// One request on its way through the cache.
//
//   look ─┬─ fresh ───────────────────────▶ serve
//    ▲    ├─ stale-while-revalidate ──────▶ serve, and fetch in the background
//    │    ├─ stale-if-error, in an outage ▶ the same
//    │    ├─ nobody is fetching it ───────▶ fetch with the lease
//    └────┴─ wait for the lease's holder    if that brings nothing: fetch without the lease

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { cacheTags } from '#proxy/pipeline/cache-tags.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { RequestContext } from '#proxy/pipeline/filter.ts';
import { logsIn } from '#proxy/upstream/connections/logins.ts';
import type { ClientLink, Upstream, UpstreamCall, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { consumerSlot } from '#proxy/pipeline/consumer-directory.ts';
import { usedClaimsSlot } from '#proxy/pipeline/claims.ts';
import { noteHit } from './encoded-hits.ts';
import { Fetch } from './fetch.ts';
import { type PendingFetch, flightOf } from './store/flights.ts';
import { CacheBypass, type CacheClient, type CacheForward, type Requester } from './forward.ts';
import { coversError, usability } from './freshness.ts';
import type { CacheEvent, PoolCache } from './pool-cache.ts';
import type { CacheDirectory, Entry } from './store/records.ts';
import { replyTo } from './reply.ts';
import { CacheRequest } from './request.ts';
import { canSend } from './stored-body.ts';

interface Subject {
  readonly ctx: RequestContext;
  readonly request: UpstreamRequest;
  readonly facts: CacheRequest;
}

/** A request waits a second time if the first fetch failed, or brought another variant. */
const maxWaits = 2;
/** After a failed refresh, no further refresh is attempted for this long. */
const refreshPauseMs = 1000;
/** After this long without a further failure, requests wait for the server again. */
const outageMs = 10_000;

/** After NTLM or Negotiate, the requests of a connection are personal although they have no credentials. */
const loggedIn = new WeakSet<ClientLink>();

/** Like Upstream.send(), but through the cache. */
export function sendCached(
  cache: PoolCache,
  { ctx, request }: Omit<Subject, 'facts'>,
  client: CacheClient,
): UpstreamCall {
  const { originalRequest } = ctx;
  // Without `originalRequest`, nothing is known about credentials that filters have removed.
  if (originalRequest === null) return ctx.upstreamOf(cache.upstream).send(request, client, ctx.waited);
  const known = ctx.namespace === defaultNamespace ? originalRequest : request;
  const facts = new CacheRequest(request, known, originalRequest, cache.policy);
  const admitted = ctx.get(consumerSlot);
  if (admitted !== null) facts.separateByConsumer(admitted.content.name);
  facts.separateByClaims(ctx.get(usedClaimsSlot));
  facts.separateByHeaders(ctx.request?.cacheKeyHeaders, request.headers);
  const { link = null } = client;
  if (link !== null && logsIn(request.headers)) loggedIn.add(link);
  if (link !== null && loggedIn.has(link)) facts.personal = 'credentials';
  const lookup = new Lookup(cache, { ctx, request, facts }, client);
  lookup.start();
  return lookup;
}

class Lookup implements Requester, UpstreamCall {
  readonly cache: PoolCache;
  readonly request: UpstreamRequest;
  readonly facts: CacheRequest;
  readonly client: CacheClient;
  readonly directoryKey: string;
  waited: number;
  private readonly ctx: RequestContext;
  private directory: CacheDirectory | null = null;
  private forward: CacheForward | null = null;
  private waits = 0;
  private awaited: PendingFetch | null = null;
  private leaveFlight: (() => void) | null = null;
  private cancelWaitTimer: (() => void) | null = null;

  constructor(cache: PoolCache, { ctx, request, facts }: Subject, client: CacheClient) {
    this.cache = cache;
    this.ctx = ctx;
    this.waited = ctx.waited;
    this.request = request;
    this.facts = facts;
    this.client = client;
    this.directoryKey = cache.directoryKey(facts.url);
  }

  get upstream(): Upstream {
    return this.ctx.upstreamOf(this.cache.upstream);
  }

  get endpoint(): string {
    return this.forward?.endpoint ?? '';
  }

  start(): void {
    const { method, body, tunnel } = this.request;
    if (!this.cache.policy.methods.includes(method)) this.send(new CacheBypass(this, 'method'));
    else if (tunnel !== null || (body !== null && body.length !== 0)) this.send(new CacheBypass(this, 'bypass'));
    else if (this.facts.hasPrecondition || this.facts.directives.has('no-store'))
      this.send(new CacheBypass(this, 'request'));
    else this.look();
  }

  cancel(cause: ProxyError): void {
    this.stopWaiting();
    this.forward?.cancel(cause);
  }

  serve(entry: Entry, parameters: string, now: number): void {
    const { record, body } = entry;
    const headers = new HeaderList(record.names.slice(), record.values.slice());
    headers.checked = record.checked;
    headers.appendValid('Age', String(Math.max(0, Math.floor((now - record.generatedAt) / 1000))));
    const reply = replyTo(this.request, this.facts, { status: record.status, reason: record.reason, headers }, body);
    if (this.cache.compresses && reply.body !== null && reply.status !== 206)
      noteHit(reply.body, this.cache.store, entry);
    const left = record.expiresAt - now;
    this.report(
      left > 0 ? cacheTags.hit : cacheTags.stale,
      reply.headers,
      `${parameters}; ttl=${Math.floor(left / 1000)}`,
    );
    this.upstream.keepSession?.(this.request, reply.headers, this.client.client);
    if (left <= 0 && this.isFailing(this.flight(), now)) this.ctx.addTag(cacheTags.failing);
    this.client.respond(reply, reply.body);
  }

  report(event: CacheEvent, headers: HeaderList | null, parameters: string): void {
    this.cache.scope.count(event);
    this.ctx.addTag(event);
    headers?.appendValid('Cache-Status', `easegress; ${parameters}`);
  }

  private look(): void {
    const { scope } = this.cache;
    const now = scope.now();
    const entry = this.find(now);
    if (entry === null) return this.miss(null, this.directory === null ? 'uri-miss' : 'miss', now);
    if (!canSend(entry.body)) return this.send(new CacheBypass(this, 'bypass; detail=memory'));
    const verdict = usability(entry.record, this.facts.directives, now);
    if (verdict === 'stale' || verdict === 'request') return this.miss(entry, verdict, now);
    if (verdict === 'refresh') this.refresh(entry, now);
    if (this.waits > 0) scope.count('cache_collapsed');
    this.serve(entry, this.waits > 0 ? 'fwd=miss; collapsed' : 'hit', now);
  }

  /** HEAD uses a fresh GET response if there is one, and otherwise has its own entry. */
  private find(now: number): Entry | null {
    this.directory = this.cache.store.directory(this.directoryKey);
    const entry = this.variant('GET');
    return this.request.method === 'GET' || (entry !== null && entry.record.expiresAt > now)
      ? entry
      : this.variant('HEAD');
  }

  private variant(method: string): Entry | null {
    const { directory, facts } = this;
    const entry =
      directory === null ? null : this.cache.store.response(facts.keyIn(directory, method, this.request.headers));
    return facts.personal === '' || entry?.record.isPublic === true ? entry : null;
  }

  private miss(stale: Entry | null, reason: string, now: number): void {
    const { store, policy } = this.cache;
    if (this.facts.directives.has('only-if-cached')) return this.refuse();
    const flight = this.flight();
    if (reason === 'stale' && stale !== null && coversError(stale.record, now) && this.isOutage(flight, now)) {
      this.refresh(stale, now);
      return this.serve(stale, this.waits > 0 ? 'fwd=stale; collapsed' : 'hit; detail=stale-if-error', now);
    }
    const isLate = this.timeLeft <= 0;
    const waitedInVain = isLate || this.awaited?.tag === flight.tag || this.waits === maxWaits;
    if (waitedInVain && stale !== null && coversError(stale.record, now)) {
      return this.serve(stale, 'fwd=stale; collapsed', now);
    }
    const goesAlone = isLate || policy.maxWait <= 0 || reason === 'request' || store.flights.isUncacheable(flight);
    const lease = goesAlone ? null : store.flights.acquire(flight);
    // After a failed fetch, the waiting requests would otherwise all reach the sick server at once.
    const waits = !waitedInVain || (this.waits < maxWaits && this.isFailing(flight, now));
    if (lease === 'taken' && waits) return this.wait(flight);
    const hasLease = lease === 'acquired';
    if (hasLease && this.wasReplaced(stale, flight, now)) return this.look();
    this.send(new Fetch(this, { stale, reason, flight, hasLease, inBackground: false }));
  }

  /** Like isOutage(), but false if fetches were only overdue, so that a slow server is not counted as a failing one. */
  private isFailing(flight: PendingFetch, now: number): boolean {
    return this.cache.store.flights.hasFailed(flight) && this.isOutage(flight, now);
  }

  /** The last fetch has failed or was overdue. Either that was recent, or a fetch is still in progress. */
  private isOutage(flight: PendingFetch, now: number): boolean {
    const { flights } = this.cache.store;
    const ms = flights.sinceFailure(flight, now);
    return ms < outageMs || (Number.isFinite(ms) && flights.isTaken(flight));
  }

  private refresh(stale: Entry, now: number): void {
    const { flights } = this.cache.store;
    const flight = this.flight();
    if (flights.sinceFailure(flight, now) < refreshPauseMs) return;
    if (flights.acquire(flight) !== 'acquired' || this.wasReplaced(stale, flight, now)) return;
    new Fetch(this, { stale, reason: 'stale', flight, hasLease: true, inBackground: true }).start();
  }

  /** Another thread may have finished between the look-up and the lease. If so, this releases the lease again. */
  private wasReplaced(stale: Entry | null, flight: PendingFetch, now: number): boolean {
    if (this.find(now)?.serial === stale?.serial) return false;
    this.cache.store.flights.release(flight);
    return true;
  }

  /** Personal and range requests often yield nothing to store, so other requests do not wait for them. */
  private flight(): PendingFetch {
    const { facts, request } = this;
    const key = facts.keyIn(
      { id: this.directoryKey, vary: this.directory?.vary ?? [] },
      request.method,
      request.headers,
    );
    return flightOf(`${facts.personal}\n${facts.hasRange}\n${key}`);
  }

  private wait(flight: PendingFetch): void {
    const { store, policy, scope } = this.cache;
    const since = scope.now();
    this.waits++;
    this.awaited = flight;
    const wake = (waited: number): void => {
      this.stopWaiting();
      this.waited += waited;
      this.look();
    };
    this.leaveFlight = store.flights.wait(flight, policy.maxWait, () => wake(scope.now() - since));
    // Requests share the wait for a lease, but each has its own time limit.
    const { timeLeft } = this;
    this.cancelWaitTimer =
      timeLeft < policy.maxWait ? scope.timer(Math.ceil(timeLeft), () => wake(timeLeft + 1)) : null;
  }

  private stopWaiting(): void {
    this.leaveFlight?.();
    this.cancelWaitTimer?.();
  }

  private get timeLeft(): number {
    return (this.upstream.timeLimit || Number.POSITIVE_INFINITY) - this.waited;
  }

  private send(forward: CacheForward): void {
    this.forward = forward;
    forward.start();
  }

  /** RFC 9111 5.2.1.7. */
  private refuse(): void {
    const headers = new HeaderList();
    this.report('cache_miss', headers, 'detail=only-if-cached');
    this.client.respond({ status: 504, reason: '', headers }, null);
  }
}
