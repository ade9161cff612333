// The store of a single proxy. Everything is in the memory of one thread and is lost when it ends. Every call is
// synchronous. This file handles the session lifecycle: client id, will and expiry. Messages are in routing.ts.
// The SQLite store (../sqlite) observes a memory store to save it, and fills a new one through the `restore` methods.

import { maxTimerMs } from '#proxy/common/process/timers.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { SHARES } from './budget.ts';
import { MemoryAccount, bytesOf, copyOf, ENTRY_BYTES, type SharedMessage } from './kept.ts';
import {
  MemorySession,
  PACKET_ID_BYTES,
  type SessionHost,
  type SessionState,
  type StoreObserver,
} from './memory-session.ts';
import { SessionOutbox, type OutboxScope } from './outbox.ts';
import { Routing } from './routing.ts';
import { steadyClock } from './steady-clock.ts';
import type {
  EndReason,
  Message,
  OpenRefusal,
  OpenRequest,
  PublishResult,
  Receiver,
  SessionQuery,
  SessionSize,
  SessionSummary,
  Store,
  StoreStats,
  StoreLimits,
  StoreOptions,
  Subscription,
  Will,
} from './store.ts';
import { SUBSCRIPTION_BYTES } from './subscriptions.ts';

export type SavedSession = Pick<SessionState, 'client' | 'will' | 'expirySeconds' | 'leftAt'>;

/** Expired messages are never delivered. Their memory is freed at this interval. */
const SWEEP_MS = 1000;

export class MemoryStore implements Store {
  readonly #sessions = new Map<string, SessionState>();
  /** The sessions without a connection. */
  readonly #absent = new Set<SessionState>();
  readonly #onWill: StoreOptions['onWill'];
  readonly #dueWills: Parameters<StoreOptions['onWill']>[] = [];
  readonly #clock: Clock;
  readonly #account: MemoryAccount;
  readonly #scope: OutboxScope;
  readonly #routing: Routing;
  readonly #host: SessionHost;
  #cancelSweep: (() => void) | undefined;

  constructor(
    { limits, onWill, onDrop, onFullQueue, mayRead }: StoreOptions,
    clock: Clock = steadyClock,
    observer?: StoreObserver,
  ) {
    this.#onWill = onWill;
    this.#clock = clock;
    this.#account = new MemoryAccount(limits);
    this.#scope = { account: this.#account, now: clock.now, onDrop, onFullQueue, mayRead };
    this.#routing = new Routing(this.#scope, (state) => this.#discard(state, 'quotaExceeded'));
    if (observer) this.#routing.retained.onChange = (kept, isRetained) => observer.retained(kept, isRetained);
    this.#host = {
      account: this.#account,
      observer,
      subscribe: (state, subscription) => this.#routing.subscribe(state, subscription),
      unsubscribe: (state, filter) => this.#routing.unsubscribe(state, filter),
      publish: (message, publisher) => this.publish(message, publisher),
      close: (state, { publishWill, expirySeconds }) => {
        if (!publishWill) this.#takeWill(state);
        if (expirySeconds !== undefined) state.expirySeconds = this.#capped(expirySeconds);
        this.#disconnect(state, undefined);
      },
    };
  }

  open(request: OpenRequest, receiver: Receiver): MemorySession | OpenRefusal {
    const { clientId, username, commonName, address, will, receiveMaximum } = request;
    const client = { clientId, username, commonName, address };
    const old = this.#sessions.get(clientId);
    const isUser = old?.client.username === username || old?.client.username === (request.alias ?? username);
    const isOwner = isUser && old?.client.commonName === commonName;
    if (old && !isOwner && request.sparesOthers === true) return 'ofAnotherUser';
    const bytes = clientBytes(client) + willBytes(will);
    const growth = bytes - (old ? clientBytes(old.client) + willBytes(old.will) : 0);
    const expirySeconds = this.#capped(request.expirySeconds);
    const isReturning = old !== undefined && old.expirySeconds > 0;
    const share = expirySeconds === 0 ? SHARES.clean : isReturning ? SHARES.returning : SHARES.newcomer;
    // For a clean session, only the sessions with a connection count against `maxSessions`.
    const others = this.#sessions.size - (old ? 1 : 0) - (expirySeconds === 0 ? this.#absent.size : 0);
    const keepsItsPlace = isReturning || (old !== undefined && expirySeconds === 0);
    if (!keepsItsPlace && others >= this.#account.limits.maxSessions) return 'quotaExceeded';
    // A returning client drains its backlog, so it may use the whole budget.
    if (growth > 0 && !this.#account.admits(keepsItsPlace ? SHARES.live : share, growth)) return 'quotaExceeded';
    if (!keepsItsPlace && old && !this.#account.admits(share, 0)) return 'quotaExceeded';

    if (old && (request.cleanStart || !isOwner)) this.#discard(old, 'takenOver');
    else if (old?.connection) this.#disconnect(old, 'takenOver');
    const present = old !== undefined && !old.ended;
    const state = present ? old : this.#create(client);
    state.cancelTimer?.();
    // A will that is still waiting for its delay is not published (3.1.3.2.2).
    this.#takeWill(state);
    this.#account.stateBytes += bytes - (present ? clientBytes(state.client) : 0);
    state.client = client;
    state.will = will && { ...will, message: copyOf(will.message) };
    state.expirySeconds = expirySeconds;
    state.share = share;
    state.leftAt = undefined;
    this.#absent.delete(state);
    state.connection = new MemorySession(this.#host, state, { present, receiver, receiveMaximum });
    this.#routing.subscriptions.setConnected(state, true);
    this.#host.observer?.session(state, !present);
    return state.connection;
  }

  publish(message: Message, publisher?: SessionState): PublishResult {
    if (message.expiresAt !== undefined) this.#cancelSweep ??= this.#clock.timer(SWEEP_MS, () => this.#sweep());
    return this.#routing.publish(message, publisher);
  }

  list({ contains = '', offset, limit }: SessionQuery): { total: number; sessions: SessionSummary[] } {
    const ids = [...this.#sessions.keys()].filter((id) => id.includes(contains)).toSorted();
    const page = ids.slice(offset, offset + limit).flatMap((id) => this.#sessions.get(id) ?? []);
    return { total: ids.length, sessions: page.map(summaryOf) };
  }

  largest(count: number): SessionSize[] {
    const sizes = Array.from(this.#sessions, ([clientId, { outbox, subscriptions }]) => ({
      clientId,
      bytes: outbox.bytes + outbox.length * ENTRY_BYTES + subscriptions.size * SUBSCRIPTION_BYTES,
    }));
    return sizes.toSorted((a, b) => b.bytes - a.bytes).slice(0, count);
  }

  end(clientId: string): boolean {
    const state = this.#sessions.get(clientId);
    if (state) this.#discard(state, 'administrative');
    return state !== undefined;
  }

  figures(): StoreStats {
    const { subscriptions, retained } = this.#routing;
    return {
      sessions: this.#sessions.size,
      subscriptions: subscriptions.count,
      queuedMessages: this.#account.queuedMessages,
      queuedBytes: this.#account.queuedBytes,
      sessionBytes: this.#account.queuedBytes + this.#account.stateBytes,
      retainedMessages: retained.count,
      retainedBytes: retained.bytes,
    };
  }

  setLimits(limits: StoreLimits): void {
    const isShorter = limits.maxSessionExpirySeconds < this.#account.limits.maxSessionExpirySeconds;
    this.#account.limits = limits;
    if (isShorter) for (const state of this.#absent) this.#awaitEnd(state);
  }

  restoreSession(saved: SavedSession): SessionState {
    this.#account.stateBytes += clientBytes(saved.client) + willBytes(saved.will);
    return Object.assign(this.#create(saved.client), saved);
  }

  /** Adds a saved subscription without checking limits, because lowering a limit must not discard existing state. */
  restoreSubscription(state: SessionState, subscription: Subscription): void {
    const { limits } = this.#account;
    this.#account.limits = { ...limits, maxSubscriptions: Infinity, maxSessionBytes: Infinity };
    this.#routing.subscriptions.add(state, subscription);
    this.#account.limits = limits;
  }

  restoreUnreleased(state: SessionState, packetId: number): void {
    this.#account.stateBytes += PACKET_ID_BYTES;
    (state.unreleased ??= new Set()).add(packetId);
  }

  restoreRetained(kept: SharedMessage): void {
    this.#routing.retained.set(kept);
  }

  /** Starts the timers of the restored sessions. A client that was connected counts as having left just now. */
  finishRestoring(lastSequence: number): void {
    this.#routing.sequence = lastSequence;
    for (const state of this.#sessions.values()) this.#routing.subscriptions.setConnected(state, false);
    this.#sweep();
    for (const state of this.#sessions.values()) this.#disconnect(state, undefined);
  }

  /**
   * Drops all state without notifying the observer or publishing wills. With a `reason`, it also ends the connections.
   */
  abandon(reason?: EndReason): void {
    this.#cancelSweep?.();
    for (const state of this.#sessions.values()) {
      state.cancelTimer?.();
      state.ended = true;
      detach(state, reason);
    }
    this.#sessions.clear();
    this.#absent.clear();
  }

  /** No subscriber is left for wills. The broker closes its connections itself. */
  [Symbol.asyncDispose](): Promise<void> {
    this.abandon();
    return Promise.resolve();
  }

  #create(client: SessionState['client']): SessionState {
    const state: SessionState = {
      outbox: new SessionOutbox(this.#scope),
      subscriptions: new Map(),
      client,
      connection: undefined,
      unreleased: undefined,
      will: undefined,
      expirySeconds: 0,
      share: SHARES.newcomer,
      leftAt: undefined,
      cancelTimer: undefined,
      ended: false,
    };
    this.#sessions.set(client.clientId, state);
    return state;
  }

  /** Without a reason, the connection has ended by itself. */
  #disconnect(state: SessionState, reason: EndReason | undefined): void {
    if (state.expirySeconds === 0) return this.#discard(state, reason);
    detach(state, reason);
    if (state.leftAt === undefined) this.#host.observer?.session(state, false);
    // A restored `leftAt` is in the future if the clock was ahead when the SQLite file was written.
    state.leftAt = Math.min(state.leftAt ?? Infinity, this.#clock.now());
    this.#absent.add(state);
    this.#routing.suspend(state);
    this.#awaitEnd(state);
  }

  /** Starts the timer of a disconnected session, with the current limit on its expiry. */
  #awaitEnd(state: SessionState): void {
    const expirySeconds = this.#capped(state.expirySeconds);
    if (expirySeconds < state.expirySeconds) this.#host.observer?.session(state, false);
    state.expirySeconds = expirySeconds;
    state.cancelTimer?.();
    this.#await(state, (state.leftAt ?? 0) + (state.will?.delaySeconds ?? 0) * 1000);
  }

  /** Handles whatever is due for a disconnected session, and sets the timer for the rest. */
  #await(state: SessionState, willAt: number): void {
    const now = this.#clock.now();
    const expiresAt = expiryOf(state);
    if (expiresAt <= now) return this.#discard(state, undefined);
    const next = Math.min(expiresAt, state.will && willAt > now ? willAt : Infinity, now + maxTimerMs);
    state.cancelTimer = this.#clock.timer(next - now, () => this.#await(state, willAt));
    if (willAt <= now) this.#publishWill(state);
  }

  #discard(state: SessionState, reason: EndReason | undefined): void {
    if (state.ended) return;
    state.ended = true;
    state.cancelTimer?.();
    this.#sessions.delete(state.client.clientId);
    this.#absent.delete(state);
    this.#host.observer?.session(state, false);
    this.#account.stateBytes -= clientBytes(state.client) + (state.unreleased?.size ?? 0) * PACKET_ID_BYTES;
    detach(state, reason);
    this.#routing.remove(state);
    // The end of a session cuts the delay of its will short (3.1.3.2.2).
    this.#publishWill(state);
  }

  #publishWill(state: SessionState): void {
    const will = this.#takeWill(state);
    if (!will) return;
    this.#host.observer?.session(state, false);
    const { message, expirySeconds, commonName } = will;
    const expiresAt = expirySeconds === undefined ? undefined : this.#clock.now() + expirySeconds * 1000;
    // A will can end further sessions. Their wills join this loop, because a long chain would overflow the stack.
    if (
      this.#dueWills.push([
        { ...message, expiresAt },
        { ...state.client, commonName },
      ]) > 1
    )
      return;
    try {
      for (const due of this.#dueWills) this.#onWill(...due);
    } finally {
      this.#dueWills.length = 0;
    }
  }

  #takeWill(state: SessionState): Will | undefined {
    const { will } = state;
    state.will = undefined;
    this.#account.stateBytes -= willBytes(will);
    return will;
  }

  #capped(expirySeconds: number): number {
    return Math.min(expirySeconds, this.#account.limits.maxSessionExpirySeconds);
  }

  #sweep(): void {
    const now = this.#clock.now();
    const { retained } = this.#routing;
    retained.dropExpired(now);
    let more = retained.nextExpiry < Infinity;
    for (const { outbox } of this.#sessions.values()) {
      outbox.dropExpired(now);
      more ||= outbox.nextExpiry < Infinity;
    }
    this.#cancelSweep = more ? this.#clock.timer(SWEEP_MS, () => this.#sweep()) : undefined;
  }
}

function detach(state: SessionState, reason: EndReason | undefined): void {
  const { connection } = state;
  state.connection = undefined;
  state.outbox.detach();
  if (reason) connection?.receiver.end(reason);
}

/** Only counts the fields that the client chooses. `maxSessions` bounds the rest. */
function clientBytes({ clientId, username }: SessionState['client']): number {
  return clientId.length + (username?.length ?? 0);
}

function willBytes(will: Will | undefined): number {
  return will ? bytesOf(will.message) : 0;
}

function expiryOf({ leftAt = Infinity, expirySeconds }: SessionState): number {
  return leftAt + expirySeconds * 1000;
}

function summaryOf(state: SessionState): SessionSummary {
  const { client, connection, subscriptions, outbox } = state;
  const expiresAt = expiryOf(state);
  return {
    clientId: client.clientId,
    username: client.username,
    address: client.address,
    connected: connection !== undefined,
    subscriptions: Array.from(subscriptions, ([filter, { qos }]) => ({ filter, qos })),
    queued: outbox.length,
    expiresAt: expiresAt === Infinity ? undefined : expiresAt,
  };
}
