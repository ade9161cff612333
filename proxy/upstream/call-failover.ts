// What a call does about a failed endpoint: whether the request may be sent again, where it goes next, and whether other
// calls should avoid the endpoint. Retries that users configure are in resilience/retry.ts.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { UpstreamCall, UpstreamCallbacks, UpstreamRequest } from './upstream.ts';
import type { RepeatableBody } from '#proxy/protocols/exchange/exchange.ts';
import type { CallOwner } from './call-owner.ts';
import type { Pool } from './connections/pool.ts';
import type { Target } from './balancing/target.ts';

/** The part of a Call that describes its attempts so far. The fields are explained there. */
interface FailingCall {
  readonly endpoint: string;
  target: Target;
  readonly owner: CallOwner;
  readonly request: UpstreamRequest;
  readonly callbacks: UpstreamCallbacks;
  readonly connectingSince: number | null;
  readonly body: RepeatableBody | null;
  address: number;
  tried: number;
  refused: Set<string> | null;
  readonly reused: boolean;
  readonly spared: boolean;
  readonly repeated: boolean;
  readonly abandoned: boolean;
  readonly headSeen: boolean;
  addLoad(change: number): void;
  poolAt(index: number): Pool | undefined;
}

/** A connection attempt that is still unanswered after this time suggests another address, as in RFC 8305 5. */
const slowConnectMs = 250;
export const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD']);
export const idempotent: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

/**
 * RFC 9110 9.2.2, RFC 9112 9.3.1, RFC 9113 8.7: retry only once, and only if the origin reports that it did not
 * process the request, or a reused connection was dead and nothing can have been acted upon. A connection opened to
 * avoid that failure gets the same retry as the connections it replaces.
 */
export function mayRepeat(call: FailingCall, error: ProxyError): boolean {
  if (call.repeated || call.abandoned || error.retry === 'never') return false;
  if (!call.reused && !call.spared && error.retry !== 'unsent') return false;
  if (error.retry === 'idempotent' && !idempotent.has(call.request.method) && call.request.isSafe !== true)
    return false;
  return canResendBody(call);
}

/**
 * If a fresh connection dies before the head, the request may have crashed the server, so that server is not retried.
 * A safe request (RFC 9110 9.2.1) is retried once on another, since terminating Pods drop such requests. After a
 * withdrawn endpoint that stays silent, any idempotent method may be retried.
 */
export function maySwitch(call: FailingCall, error: ProxyError): boolean {
  if (call.repeated || call.headSeen || error.retry !== 'idempotent') return false;
  const { method, body, isSafe } = call.request;
  if (isSafe === true) return canResendBody(call);
  if (call.abandoned) return idempotent.has(method) && canResendBody(call);
  return body === null && safeMethods.has(method);
}

export function canResendBody(call: FailingCall): boolean {
  return call.request.body === null || call.body?.repeatable !== false;
}

/** Rules out the current endpoint for this call. Returns false if there is no other endpoint. */
export function switchEndpoint(call: FailingCall): boolean {
  call.tried |= 1 << call.address;
  (call.refused ??= new Set()).add(call.endpoint);
  return chooseNext(call, call.refused, call.owner.now());
}

/** Tries the target's next address, then another target. Endpoint updates lag behind Pod termination. */
function chooseNext(call: FailingCall, refused: ReadonlySet<string>, now: number): boolean {
  const next = call.target.next(call.tried, now, call.owner.silent, call.address);
  if (next !== -1) {
    call.address = next;
    return true;
  }
  const other = call.owner.another(call.request, call.callbacks, refused);
  if (other === null) return false;
  call.addLoad(-1);
  call.target = other;
  call.addLoad(1);
  call.tried = 0;
  call.address = other.next(0, now, call.owner.silent);
  return true;
}

/** A server that listens on only one address family of its name, as is usual for localhost, has not failed. */
export function changesFamily(call: FailingCall): boolean {
  return call.endpoint.startsWith('[') !== call.target.pools[call.address]?.endpoint.startsWith('[');
}

export function markSilent(call: FailingCall, now: number): void {
  // Idle connections to this endpoint are probably dead too.
  call.poolAt(call.address)?.doubt?.(now);
  call.owner.silent.avoid(call.endpoint, now);
  call.owner.timedOut(call.endpoint);
}

/** If all timeouts, ours or the clients', are shorter than the connect timeout, only this reveals a silent endpoint. */
export function noteAbortedConnect(call: FailingCall, cause: ProxyError): void {
  const now = call.owner.now();
  const isSlow = now - (call.connectingSince ?? now) >= slowConnectMs;
  const isTimeout = cause.code === 'UpstreamTimeout';
  if (isSlow && isTimeout) markSilent(call, now);
  else if (isSlow || isTimeout) call.owner.silent.avoid(call.endpoint, now);
}

/** A client that stalls its upload must not be able to eject servers or open a circuit breaker. */
export function mayBeClientsFault(call: UpstreamCall | null, error: ProxyError): boolean {
  return call?.uploadedAt === Number.POSITIVE_INFINITY && error.retry !== 'unsent';
}
