// Fetches or revalidates a response and stores it. A fetch outlives its client if other requests wait for the response,
// or if a stale response could replace an error: clients that give up early would otherwise hide that the server hangs.
//
//   start ─┬─ 304 ──────────────▶ update the stored response ─┐
//          ├─ storable response ─▶ record ─▶ check the coding ─┴─▶ store ─┐
//          ├─ other response ────▶ pass it on ────────────────────────────┼─▶ finish: release the lease
//          └─ error or 5xx ──────▶ stale-if-error, or pass it on ─────────┘

import type { Transform } from 'node:stream';
import { createBrotliDecompress, createGunzip, createZstdDecompress } from 'node:zlib';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { HeldBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { admit, type Admitted, completed, type Refusal, updated } from './admission.ts';
import { etagOf } from './fields.ts';
import type { PendingFetch } from './store/flights.ts';
import { CacheForward, type Requester } from './forward.ts';
import { coversError } from './freshness.ts';
import { RecordedBody } from './recorded-body.ts';
import type { Entry } from './store/records.ts';
import { isNotModified, notModified, replyTo } from './reply.ts';
import { noBytes } from './store/ring.ts';

interface Occasion {
  readonly stale: Entry | null;
  /** The `fwd` of Cache-Status. */
  readonly reason: string;
  readonly flight: PendingFetch;
  readonly hasLease: boolean;
  readonly inBackground: boolean;
}

/** How long a fetch may continue without a client. */
const unattendedMs = 60_000;
const unwanted = new ProxyError('ClientAbort', 'no client waits for the response');
/** The fraction of `maxWait` that other requests wait once the first client has begun to read the body. */
const bodyShare = 1 / 20;
/** RFC 5861 4. */
const serverErrors: ReadonlySet<number> = new Set([500, 502, 503, 504]);

export class Fetch extends CacheForward {
  private readonly occasion: Occasion;
  /** A copy, because later filters may change the request before the response is complete. */
  private readonly headers: HeaderList;
  private readonly method: string;
  private readonly sentAt: number;
  private readonly wasInvalidated: () => boolean;
  private hasLease: boolean;
  /** The request has the validators of the stored response. */
  private revalidates = false;
  private recording: RecordedBody | null = null;
  private timers: (() => void)[] | null = [];
  private isUnattended = false;
  private isOverdue = false;

  constructor(lookup: Requester, occasion: Occasion) {
    super(lookup);
    const { cache, request } = lookup;
    this.occasion = occasion;
    this.hasLease = occasion.hasLease;
    this.headers = request.headers.clone();
    this.method = request.method;
    this.sentAt = cache.scope.now();
    this.wasInvalidated = cache.store.flights.watch([cache.unit, lookup.directoryKey]);
  }

  start(): void {
    const { cache, request } = this.lookup;
    if (this.occasion.inBackground) this.continueUnattended();
    if (this.canRevealHang) this.timers?.push(cache.scope.timer(cache.policy.maxWait, () => this.noteOverdue()));
    this.limitLease(cache.policy.maxWait);
    const waited = this.occasion.inBackground ? 0 : this.lookup.waited;
    this.call = this.lookup.upstream.send({ ...request, headers: this.headersToSend(), body: null }, this, waited);
  }

  head(head: ResponseHead, body: Body | null): void {
    const { stale, reason } = this.occasion;
    this.noteOutcome(serverErrors.has(head.status) || (stale === null && head.status === 429));
    if (head.status === 304 && this.revalidates && stale !== null) {
      body?.cancel(null);
      return this.revalidated(stale, head.headers);
    }
    if (serverErrors.has(head.status) && (this.occasion.inBackground || this.serveStale(head.status, null))) {
      body?.cancel(null);
      return this.finish();
    }
    // The stored response may be a GET response, which is now outdated (RFC 9111 4.3.5).
    if (this.method === 'HEAD' && head.status === 200) this.removeStale();
    const length = body?.length ?? 0;
    const verdict = this.checkStorable(completed(head, length), length);
    if (typeof verdict === 'string') return this.respond(head, body, `fwd=${reason}; detail=${verdict}`);
    if (body === null) this.store(verdict, noBytes);
    else this.record(verdict, head.headers.get('content-encoding'), body);
    this.respond(head, this.recording, `fwd=${reason}; stored`);
  }

  error(cause: ProxyError): void {
    this.noteOutcome(true);
    this.finish();
    if (this.receiver === null || this.serveStale(0, cause)) return;
    this.lookup.report('cache_miss', null, '');
    this.receiver.error(cause);
  }

  override cancel(cause: ProxyError): void {
    this.receiver = null;
    if (this.isUnattended) return;
    if (this.isAwaited || (this.canRevealHang && !this.isOverdue && this.takeLease())) this.continueUnattended();
    else this.giveUp(cause);
  }

  private get isAwaited(): boolean {
    return this.hasLease && this.lookup.cache.store.flights.isAwaited(this.occasion.flight);
  }

  /** The server has not responded yet, and `stale-if-error` would spare later requests the wait. */
  private get canRevealHang(): boolean {
    const { stale } = this.occasion;
    const { policy, scope } = this.lookup.cache;
    const isPending = this.timers !== null && this.recording === null;
    return isPending && policy.maxWait > 0 && stale !== null && coversError(stale.record, scope.now());
  }

  /** The lease ensures that only one fetch of a page continues without a client. */
  private takeLease(): boolean {
    if (this.hasLease) return true;
    this.hasLease = this.lookup.cache.store.flights.acquire(this.occasion.flight) === 'acquired';
    this.limitLease(this.lookup.cache.policy.maxWait);
    return this.hasLease;
  }

  /** The client's conditions are applied to the response instead, because a 304 cannot fill the cache. */
  private headersToSend(): HeaderList {
    const { stale, hasLease, inBackground } = this.occasion;
    const headers = this.headers.clone();
    // The conditions may be part of a signature, as with S3.
    if (!inBackground && this.lookup.facts.isConditional && headers.has('authorization')) return headers;
    if (inBackground) for (const name of ['range', 'if-range']) headers.delete(name);
    if (hasLease || stale !== null) for (const name of ['if-none-match', 'if-modified-since']) headers.delete(name);
    if (stale === null) return headers;
    const stored = new HeaderList(stale.record.names, stale.record.values);
    const etag = etagOf(stored);
    const modified = stored.get('last-modified');
    if (etag !== null) headers.append('If-None-Match', etag);
    if (modified !== undefined) headers.append('If-Modified-Since', modified);
    this.revalidates = etag !== null || modified !== undefined;
    return headers;
  }

  private revalidated(stale: Entry, news: HeaderList): void {
    const { lookup, receiver } = this;
    const head = updated(stale.record, news);
    const verdict = this.checkStorable(head, stale.body.length);
    if (typeof verdict !== 'string') this.store(verdict, stale.body);
    if (receiver === null) return;
    this.repeated({ endpoint: this.endpoint, status: 304, error: null, wait: 0 });
    const reply = replyTo(lookup.request, lookup.facts, head, stale.body);
    lookup.report('cache_revalidated', reply.headers, `fwd=${this.occasion.reason}; fwd-status=304`);
    receiver.respond(reply, reply.body);
  }

  private noteOutcome(hasFailed: boolean): void {
    const { store, scope } = this.lookup.cache;
    const { flight, stale } = this.occasion;
    if (!hasFailed) store.flights.noteSuccess(flight);
    else if (stale !== null || this.isAwaited) store.flights.noteFailure(flight, scope.now());
  }

  private noteOverdue(): void {
    const { store, scope } = this.lookup.cache;
    this.isOverdue = true;
    if (this.canRevealHang) store.flights.noteOverdue(this.occasion.flight, scope.now());
  }

  /** Returns false unless `stale-if-error` applies. */
  private serveStale(status: number, error: ProxyError | null): boolean {
    const { stale, reason } = this.occasion;
    const now = this.lookup.cache.scope.now();
    if (stale === null || !coversError(stale.record, now)) return false;
    if (this.receiver === null) return true;
    this.repeated({ endpoint: this.endpoint, status, error, wait: 0 });
    this.lookup.serve(
      stale,
      `fwd=${reason}${status === 0 ? '' : `; fwd-status=${status}`}; detail=stale-if-error`,
      now,
    );
    return true;
  }

  /** A refusal finishes the fetch. */
  private checkStorable(head: ResponseHead, length: number): Admitted | Refusal {
    const { cache, facts } = this.lookup;
    const timing = { sentAt: this.sentAt, receivedAt: cache.scope.now(), wallClock: Date.now() };
    const verdict = admit(head, length, { personal: facts.personal, policy: cache.policy, timing });
    if (typeof verdict !== 'string') return verdict;
    // A failure, or a fault of this one request, says nothing about the next response.
    if (head.status < 400 || head.status === 404 || head.status === 410) this.noteUncacheable();
    this.finish();
    return verdict;
  }

  private noteUncacheable(): void {
    this.lookup.cache.store.flights.setUncacheable(this.occasion.flight, true);
    this.removeStale();
  }

  /** A response for one user says nothing about the public response. */
  private removeStale(): void {
    const { cache, facts } = this.lookup;
    const { stale } = this.occasion;
    if (stale !== null && facts.personal === '') cache.store.remove(stale);
  }

  private record(admitted: Admitted, coding: string | undefined, body: Body): void {
    this.recording = new RecordedBody(body, this.lookup.cache.policy.maxEntryBytes, {
      abandoned: () => this.cancel(unwanted),
      recorded: (outcome) => {
        if (outcome === 'unsuitable') this.noteUncacheable();
        if (outcome === 'broken' && this.occasion.stale === null) this.noteOutcome(true);
        if (typeof outcome === 'string') this.finish();
        else checkCoding(coding, outcome, (isValid) => (isValid ? this.store(admitted, outcome) : this.finish()));
      },
    });
    body.start(this.recording);
    this.limitLease(this.lookup.cache.policy.maxWait * bodyShare);
  }

  private respond(head: ResponseHead, body: Body | null, parameters: string): void {
    const { lookup, receiver } = this;
    if (receiver === null) return body?.cancel(null);
    lookup.report('cache_miss', head.headers, parameters);
    if (!lookup.facts.isConditional || !isNotModified(this.headers, head)) return receiver.head(head, body);
    this.continueUnattended();
    body?.cancel(null);
    receiver.head(notModified(head.headers), null);
  }

  private store({ vary, response }: Admitted, body: Buffer): void {
    const { cache, facts, directoryKey } = this.lookup;
    const { store, scope, unit } = cache;
    if (this.wasInvalidated()) return this.finish();
    const key = facts.keyIn(cache.directoryFor(directoryKey, vary), this.method, this.headers);
    const handle = store.putResponse({ ...response, key, unit, url: facts.url }, body);
    if (handle !== null) {
      // Purges take no lock, so one may have run during the write.
      if (this.wasInvalidated()) store.remove(handle);
      else scope.count('cache_stored');
    }
    const isReusable = handle !== null && response.expiresAt + response.staleWhileRevalidate > scope.now();
    store.flights.setUncacheable(this.occasion.flight, !isReusable);
    this.finish();
  }

  private continueUnattended(): void {
    this.receiver = null;
    this.isUnattended = true;
    this.timers?.push(this.lookup.cache.scope.timer(unattendedMs, () => this.giveUp(unwanted)));
  }

  private giveUp(cause: ProxyError): void {
    // The server still hangs, so the next requests must not begin to wait again.
    if (this.occasion.inBackground) this.noteOverdue();
    if (this.recording === null) this.call?.cancel(cause);
    else this.recording.giveUp();
    this.finish();
  }

  private finish(): void {
    for (const cancel of this.timers ?? []) cancel();
    this.timers = null;
    this.releaseLease();
  }

  private limitLease(ms: number): void {
    if (!this.hasLease || this.occasion.inBackground) return;
    this.timers?.push(this.lookup.cache.scope.timer(ms, () => this.expireLease()));
  }

  private expireLease(): void {
    // It may be an endless stream, for which later requests should not wait.
    if (this.recording?.length === -1) this.lookup.cache.store.flights.setUncacheable(this.occasion.flight, true);
    this.releaseLease();
  }

  private releaseLease(): void {
    if (this.hasLease) this.lookup.cache.store.flights.release(this.occasion.flight);
    this.hasLease = false;
  }
}

const decoders = new Map<string, (options: { chunkSize: number }) => Transform>([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['br', createBrotliDecompress],
  ['zstd', createZstdDecompress],
]);

/** Bounds the work for one response. A body that expands further is not stored. */
const maxDecodedBytes = 128 * 1024 * 1024;
const decoderBytes = 256 * 1024;

/** Keeps a damaged response from being served for hours. Calls `done` at once if the coding is absent or unknown. */
function checkCoding(coding: string | undefined, body: Buffer, done: (isValid: boolean) => void): void {
  const decoder = decoders.get(coding?.toLowerCase() ?? '')?.({ chunkSize: 64 * 1024 });
  if (decoder === undefined) return done(true);
  const held = new HeldBytes(null);
  held.add(body.length + decoderBytes);
  let decoded = 0;
  let isValid = false;
  decoder
    .on('data', (data: Buffer) => {
      decoded += data.length;
      if (decoded > maxDecodedBytes) decoder.destroy();
    })
    .on('end', () => (isValid = true))
    .on('error', () => (isValid = false))
    .on('close', () => {
      held.release();
      done(isValid);
    })
    .end(body);
}
