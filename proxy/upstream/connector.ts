// Opens a connection for one call. If an attempt fails, the connector tries the target's other addresses and then other
// targets, because endpoint updates lag behind the end of a Pod. A call that finds an idle connection needs no connector.
//
//   connect ─┬─▶ connected
//      ▲     └─▶ failed ─┬─ nothing left ─▶ the call fails
//      └─ next address or target

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { CallOwner } from './call-owner.ts';
import type { ConnectionWaiter, OriginConnection, Pool } from './connections/pool.ts';
import type { Target } from './connections/target.ts';
import type { Withdrawal } from './health/awaited.ts';
import { isUnanswered } from './health/silent.ts';
import type { UpstreamCallbacks, UpstreamRequest } from './upstream.ts';

/** What a connector needs from its call. */
export interface ConnectingCall {
  readonly owner: CallOwner;
  readonly request: UpstreamRequest;
  readonly callbacks: UpstreamCallbacks;
  readonly target: Target;
  /** The index of the current address in `target.pools`. */
  address: number;
  /** The `host:port` of the latest attempt. */
  endpoint: string;
  /** The connections to the current address. */
  readonly pool: Pool | undefined;
  readonly needsHttp1: boolean;
  readonly withdrawal: Withdrawal | null;
  moveTo(target: Target): void;
  connected(connection: OriginConnection): void;
  /** Counts the error against the current endpoint. */
  countFailure(error: ProxyError): void;
  /** Records the failed server for the stats, log and trace, although another server gets the request. */
  noteAttempt(error: ProxyError): void;
  /** Ends the call. */
  fail(error: ProxyError): void;
}

/** Maximum number of addresses that a call tries to connect to. */
const maxConnects = 4;
/** How long a connection, with its TLS handshake, may take over an unproven address family before the other one is tried. */
const otherFamilyAfterMs = 1000;
/** A connection attempt that is still unanswered after this time suggests another address, as in RFC 8305 5. */
const slowConnectMs = 250;
/** No working server takes this long to connect, even if one packet is lost. */
const deadConnectMs = 2000;

export class Connector implements ConnectionWaiter {
  private readonly call: ConnectingCall;
  private cancelAttempt: (() => void) | null = null;
  private attemptBeganAt = 0;
  private attempts = 0;
  /** A bit for each address of the current target that has failed. */
  private tried = 0;
  /** The endpoints that have failed in this call. */
  private refused: Set<string> | null = null;

  constructor(call: ConnectingCall) {
    this.call = call;
  }

  get isConnecting(): boolean {
    return this.cancelAttempt !== null;
  }

  /** Whether the call may try another endpoint after the current one. */
  get hasAttemptsLeft(): boolean {
    return (this.refused?.size ?? 0) + 1 < maxConnects;
  }

  /** Connects to the call's current address. */
  connect(): void {
    const { call } = this;
    const { owner, pool } = call;
    if (pool === undefined) return;
    this.attempts++;
    call.withdrawal?.end();
    call.endpoint = pool.endpoint;
    this.attemptBeganAt = owner.now();
    if (owner.silent.some) owner.silent.asked(call.endpoint, this.attemptBeganAt);
    if (this.attempts === 1 && call.target.isUnproven(call.address))
      owner.clock.timer(otherFamilyAfterMs, () => this.tryOtherFamily());
    this.cancelAttempt = pool.connect(this, call.needsHttp1);
  }

  connected(connection: OriginConnection): void {
    const { call } = this;
    this.cancelAttempt = null;
    call.target.connected(call.address);
    call.connected(connection);
  }

  connectFailed(error: ProxyError): void {
    const { call } = this;
    const { target, owner } = call;
    this.cancelAttempt = null;
    const now = owner.now();
    target.refused(call.address, now);
    // The server has not failed if its other address family may still work.
    const isUnproven = target.isUnproven(call.address);
    if (!isUnproven) call.countFailure(error);
    if (isUnanswered(error)) this.markSilent(now);
    const continues = this.attempts < maxConnects && this.switchEndpoint();
    const triesOtherFamily = continues && call.target === target && this.changesFamily();
    if (isUnproven && !triesOtherFamily) call.countFailure(error);
    if (!continues) return call.fail(error);
    if (!triesOtherFamily) call.noteAttempt(error);
    this.connect();
  }

  /** Gives up the running attempt, and goes on as if the attempt had failed. */
  abandon(error: ProxyError): void {
    this.cancelAttempt?.();
    this.connectFailed(error);
  }

  /** Cancels the running attempt, if there is one, because the call has ended. */
  stop(cause: ProxyError): void {
    if (this.isConnecting) this.noteAbortedAttempt(cause);
    this.cancelAttempt?.();
    this.cancelAttempt = null;
  }

  /** Rules out the current endpoint, and moves the call to the next address or target. False if there is none. */
  switchEndpoint(): boolean {
    const { call } = this;
    const { owner } = call;
    const now = owner.now();
    this.tried |= 1 << call.address;
    (this.refused ??= new Set()).add(call.endpoint);
    const next = call.target.next(this.tried, now, owner.silent, call.address);
    if (next !== -1) {
      call.address = next;
      return true;
    }
    const other = owner.another(call.request, call.callbacks, this.refused);
    if (other === null) return false;
    call.moveTo(other);
    this.tried = 0;
    call.address = other.next(0, now, owner.silent);
    return true;
  }

  /** The slow address is not ruled out, so the call can return to it if the other family fails. */
  private tryOtherFamily(): void {
    const { target, owner, address } = this.call;
    if (!this.isConnecting || this.attempts > 1) return;
    const other = target.next(this.tried, owner.now(), owner.silent, address);
    if (other === -1 || target.familyAt(other) === target.familyAt(address)) return;
    this.cancelAttempt?.();
    this.call.address = other;
    this.connect();
  }

  /** A server that listens on only one address family of its name, as is usual for localhost, has not failed. */
  private changesFamily(): boolean {
    const { endpoint, target, address } = this.call;
    return endpoint.startsWith('[') !== target.pools[address]?.endpoint.startsWith('[');
  }

  private markSilent(now: number): void {
    const { owner, endpoint, pool, target } = this.call;
    // Idle connections to this endpoint are probably dead too.
    pool?.doubt?.(now);
    owner.silent.avoid(endpoint, now, target.isProxied);
    owner.timedOut(endpoint);
  }

  /** If all timeouts, ours or the clients', are shorter than the connect timeout, only this reveals a silent endpoint. */
  private noteAbortedAttempt(cause: ProxyError): void {
    const { owner, endpoint, target } = this.call;
    const now = owner.now();
    const waited = now - this.attemptBeganAt;
    const isSlow = waited >= slowConnectMs;
    const isTimeout = cause.code === 'UpstreamTimeout';
    if (isSlow && isTimeout) this.markSilent(now);
    else if (isSlow || isTimeout) owner.silent.avoid(endpoint, now, target.isProxied, waited < deadConnectMs);
  }
}
