// A session of the memory store, and a connection's handle to it.

import { SHARES } from './budget.ts';
import type { MemoryAccount, SharedMessage } from './kept.ts';
import type { SessionOutbox } from './outbox.ts';
import type { Message, OpenRequest, PublishResult, Receiver, Session, Subscription, Will } from './store.ts';
import type { Subscriber } from './subscriptions.ts';

export interface SessionState {
  readonly outbox: SessionOutbox;
  readonly subscriptions: Map<string, Subscriber<SessionState>>;
  /** The client of the latest connection. */
  client: Pick<OpenRequest, 'clientId' | 'username' | 'commonName' | 'address'>;
  connection: MemorySession | undefined;
  /** The client's QoS 2 messages that await their PUBREL. */
  unreleased: Set<number> | undefined;
  will: Will | undefined;
  expirySeconds: number;
  /** The fraction of `maxSessionBytes` up to which the session gets new subscriptions (budget.ts). */
  share: number;
  /** When the latest connection ended. Undefined while the client is connected. */
  leftAt: number | undefined;
  cancelTimer: (() => void) | undefined;
  ended: boolean;
}

/** Follows the changes of a memory store, in order to save them. Queues report theirs to `SessionOutbox.onChange`. */
export interface StoreObserver {
  /** A session has begun or ended, or its client, connection or will has changed. */
  session(state: SessionState, isNew: boolean): void;
  subscription(state: SessionState, filter: string): void;
  unreleased(state: SessionState, packetId: number): void;
  retained(kept: SharedMessage, isRetained: boolean): void;
}

/** What a connection needs from the store. */
export interface SessionHost {
  readonly account: MemoryAccount;
  readonly observer: StoreObserver | undefined;
  subscribe(state: SessionState, subscription: Subscription): boolean;
  unsubscribe(state: SessionState, filter: string): boolean;
  publish(message: Message, publisher: SessionState): PublishResult;
  close(state: SessionState, how: Parameters<Session['close']>[0]): void;
}

export const PACKET_ID_BYTES = 32;

export class MemorySession implements Session {
  readonly present: boolean;
  readonly expirySeconds: number;
  readonly receiver: Receiver;
  readonly #receiveMaximum: number;
  readonly #host: SessionHost;
  readonly #state: SessionState;
  #started = false;

  constructor(
    host: SessionHost,
    state: SessionState,
    opened: { readonly present: boolean; readonly receiver: Receiver; readonly receiveMaximum: number },
  ) {
    this.present = opened.present;
    this.expirySeconds = state.expirySeconds;
    this.receiver = opened.receiver;
    this.#receiveMaximum = opened.receiveMaximum;
    this.#host = host;
    this.#state = state;
  }

  /** False once the connection is closed or another connection has taken over the session. */
  get #current(): boolean {
    return this.#state.connection === this;
  }

  resume(): void {
    if (!this.#current) return;
    if (!this.#started) this.#state.outbox.attach(this.receiver, this.#state.client, this.#receiveMaximum);
    this.#started = true;
    this.#state.outbox.flush();
  }

  subscribe(subscription: Subscription): boolean {
    if (!this.#current || !this.#host.subscribe(this.#state, subscription)) return false;
    this.#host.observer?.subscription(this.#state, subscription.filter);
    return true;
  }

  unsubscribe(filter: string): boolean {
    if (!this.#current || !this.#host.unsubscribe(this.#state, filter)) return false;
    this.#host.observer?.subscription(this.#state, filter);
    return true;
  }

  publish(message: Message, packetId?: number): PublishResult {
    if (!this.#current) return 'quotaExceeded';
    if (message.qos < 2 || packetId === undefined) return this.#host.publish(message, this.#state);
    if (this.awaitsRelease(packetId)) return 'accepted';
    if (!this.hold(packetId)) return 'quotaExceeded';
    const result = this.#host.publish(message, this.#state);
    if (result === 'quotaExceeded') this.release(packetId);
    return result;
  }

  awaitsRelease(packetId: number): boolean {
    return this.#state.unreleased?.has(packetId) === true;
  }

  hold(packetId: number): boolean {
    if (!this.#current) return false;
    if (this.awaitsRelease(packetId)) return true;
    const { account } = this.#host;
    if (!account.admits(SHARES.live, PACKET_ID_BYTES)) return false;
    account.stateBytes += PACKET_ID_BYTES;
    (this.#state.unreleased ??= new Set()).add(packetId);
    this.#host.observer?.unreleased(this.#state, packetId);
    return true;
  }

  release(packetId: number): boolean {
    if (!this.#current || !this.#state.unreleased?.delete(packetId)) return false;
    this.#host.account.stateBytes -= PACKET_ID_BYTES;
    this.#host.observer?.unreleased(this.#state, packetId);
    return true;
  }

  acknowledge(packetId: number): void {
    if (this.#current) this.#state.outbox.acknowledge(packetId);
  }

  received(packetId: number): boolean {
    return this.#current && this.#state.outbox.received(packetId);
  }

  close(how: Parameters<Session['close']>[0], recorded?: () => void): void {
    if (this.#current) this.#host.close(this.#state, how);
    recorded?.();
  }
}
