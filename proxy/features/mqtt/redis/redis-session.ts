// A connection's handle to a session in the shared store. It only keeps copies: messages from the script that the
// socket has not accepted yet, and the packet identifiers that the broker looks up synchronously.

import type {
  Delivery,
  EndReason,
  Message,
  PublishResult,
  Reader,
  Receiver,
  Session,
  StoreLimits,
  StoreOptions,
  Subscription,
} from '../store/store.ts';
import { steadyNow } from '../store/steady-clock.ts';
import { splitShared } from '#proxy/common/primitives/mqtt-topics.ts';
import type { RedisConnection } from './redis-connection.ts';
import {
  encodeMessage,
  type HeldPage,
  onOtherClock,
  type RetainedSearch,
  type Results,
  routingOf,
} from './protocol.ts';
import type { StoreClock } from './store-clock.ts';

/** QoS 0 messages are dropped above this. The script bounds the others. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024;
const DELIVERY_BYTES = 256;

/** What the sessions of one store share. */
export interface SessionHome {
  /** Total bytes that all sessions hold because their sockets have not accepted them yet. */
  unsentBytes: number;
  readonly clock: StoreClock;
  readonly limits: () => StoreLimits;
  readonly onDrop: StoreOptions['onDrop'];
  readonly mayRead: StoreOptions['mayRead'];
  readonly forget: (connection: number) => void;
}

interface Attachment {
  readonly redis: RedisConnection;
  readonly home: SessionHome;
  readonly receiver: Receiver;
  readonly reader: Reader;
  readonly receiveMaximum: number;
  readonly expirySeconds: number;
  /** Identifies the connection in each operation, so that the script can ignore a connection that was taken over. */
  readonly origin: { readonly from: string; readonly connection: number };
}

interface RetainedPage {
  readonly filter: string;
  search: RetainedSearch;
}

export class RedisSession implements Session {
  present = false;
  readonly expirySeconds: number;
  readonly #at: Attachment;
  #state: 'opening' | 'open' | 'sending' | 'ended' = 'opening';
  #endedEarly: EndReason | undefined;
  /** A number stands for a PUBREL. */
  readonly #unsent: (Delivery | number)[] = [];
  #unsentBytes = 0;
  #unacknowledged: Set<number> | undefined;
  #held: Set<number> | undefined;
  /** The subscriptions that still have to get retained messages. */
  #pages: RetainedPage[] = [];
  #paging: 'idle' | 'asked' | 'blocked' = 'idle';
  #acknowledgements = 0;

  constructor(attachment: Attachment) {
    this.#at = attachment;
    this.expirySeconds = attachment.expirySeconds;
  }

  async opened({ present, ...first }: Exclude<Results['open'], string>): Promise<void> {
    this.present = present;
    let page: HeldPage | false = first;
    while (page) {
      for (const packetId of page.held ?? []) (this.#held ??= new Set()).add(Number(packetId));
      page = page.cursor !== undefined && (await this.#run('held', { cursor: page.cursor }));
    }
    if (this.#state === 'opening') this.#state = 'open';
    // The broker must receive the session before any event that ends it.
    const reason = this.#endedEarly;
    if (reason) setImmediate(() => this.#at.receiver.end(reason));
  }

  take(item: Delivery | number): void {
    const { home } = this.#at;
    if (idOf(item) === 0 && this.#unsentBytes > 0) {
      const isFull = this.#unsentBytes > MAX_UNSENT_BYTES || home.unsentBytes > home.limits().maxSessionBytes;
      if (isFull) return home.onDrop('queueFull', 1);
    }
    this.#unsent.push(item);
    this.#countUnsent(sizeOf(item));
    this.#flush();
  }

  end(reason: EndReason): void {
    const wasOpening = this.#state === 'opening';
    if (!this.#detach()) return;
    if (wasOpening) this.#endedEarly = reason;
    else this.#at.receiver.end(reason);
  }

  resume(): void {
    if (this.#state === 'open') this.#state = 'sending';
    this.#flush();
    this.#askForRetained();
  }

  async subscribe({ filter, retainHandling, ...rest }: Subscription): Promise<boolean> {
    const options = { ...rest, filter: splitShared(filter).filter };
    const result = await this.#run('subscribe', { filter, retainHandling, options });
    if (result === false) return false;
    if (result.search) {
      this.#pages = this.#pages.filter((page) => page.filter !== filter);
      this.#pages.push({ filter, search: result.search });
    }
    return true;
  }

  unsubscribe(filter: string): Promise<boolean> {
    this.#pages = this.#pages.filter((page) => page.filter !== filter);
    return this.#run('unsubscribe', { filter });
  }

  async publish(message: Message, packetId?: number): Promise<PublishResult> {
    if (this.#at.redis.congested) return 'quotaExceeded';
    const stored = onOtherClock(message, this.#at.home.clock.lead);
    const result = await this.#run('publish', { ...routingOf(stored), packetId }, encodeMessage(stored));
    if (result === false || result === 'quotaExceeded') return 'quotaExceeded';
    if (packetId !== undefined) (this.#held ??= new Set()).add(packetId);
    return result;
  }

  awaitsRelease(packetId: number): boolean {
    return this.#held?.has(packetId) ?? false;
  }

  async hold(packetId: number): Promise<boolean> {
    const isHeld = await this.#run('hold', { packetId });
    if (isHeld) (this.#held ??= new Set()).add(packetId);
    return isHeld;
  }

  async release(packetId: number): Promise<boolean> {
    this.#held?.delete(packetId);
    const wasHeld = await this.#run('release', { packetId });
    // The PUBLISH may have been answered in the meantime.
    this.#held?.delete(packetId);
    return wasHeld;
  }

  acknowledge(packetId: number): void {
    if (this.#state === 'ended') return;
    if (!this.#unacknowledged?.delete(packetId)) {
      // After a reconnect a client may acknowledge a message that has not been repeated yet.
      const at = this.#unsent.findIndex((item) => packetId > 0 && idOf(item) === packetId);
      if (at < 0) return;
      for (const item of this.#unsent.splice(at, 1)) this.#countUnsent(-sizeOf(item));
    }
    this.#settle(packetId);
    this.#flush();
    this.#askForRetained();
  }

  received(packetId: number): Promise<boolean> {
    // After its PUBREL a message must not be sent again (4.3.3).
    const at = this.#unsent.findIndex((item) => idOf(item) === packetId);
    const item = this.#unsent[at];
    if (typeof item === 'object' && item.qos === 2 && item.dup) {
      this.#unsent.splice(at, 1);
      this.#countUnsent(-sizeOf(item));
      (this.#unacknowledged ??= new Set()).add(packetId);
    }
    return this.#run('received', { packetId });
  }

  close({ publishWill, expirySeconds }: Parameters<Session['close']>[0], recorded?: () => void): void {
    if (!this.#detach()) return recorded?.();
    const capped = expirySeconds && Math.min(expirySeconds, this.#at.home.limits().maxSessionExpirySeconds);
    this.#at.redis.post('close', { ...this.#at.origin, publishWill, expirySeconds: capped }, recorded);
  }

  #run<Kind extends keyof Results>(kind: Kind, fields: object, body?: Buffer): Promise<Results[Kind] | false> {
    if (this.#state === 'ended') return Promise.resolve(false);
    return this.#at.redis.run(kind, { ...fields, ...this.#at.origin }, body);
  }

  #detach(): boolean {
    if (this.#state === 'ended') return false;
    this.#state = 'ended';
    this.#unsent.length = 0;
    this.#countUnsent(-this.#unsentBytes);
    this.#at.home.forget(this.#at.origin.connection);
    return true;
  }

  #countUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    this.#at.home.unsentBytes += bytes;
  }

  #settle(packetId: number): void {
    this.#at.redis.post('acknowledge', { ...this.#at.origin, packetId });
    this.#acknowledgements++;
    if (this.#paging === 'blocked') this.#paging = 'idle';
  }

  #flush(): void {
    const { receiver, receiveMaximum } = this.#at;
    while (this.#state === 'sending' && receiver.writable) {
      const [item] = this.#unsent;
      if (item === undefined) return;
      // The script enforces the Receive Maximum too, but a client may reconnect with a lower value.
      const needsQuota = typeof item !== 'number' && item.qos > 0;
      if (needsQuota && (this.#unacknowledged?.size ?? 0) >= receiveMaximum) return;
      this.#unsent.shift();
      this.#countUnsent(-sizeOf(item));
      this.#send(item);
    }
  }

  #send(item: Delivery | number): void {
    const { receiver, reader, home } = this.#at;
    const packetId = idOf(item);
    if (packetId > 0) (this.#unacknowledged ??= new Set()).add(packetId);
    if (typeof item === 'number') return receiver.sendRelease(item);
    const isExpired = !item.dup && (item.message.expiresAt ?? Infinity) <= steadyNow();
    if (home.mayRead?.(reader, item.message.topic) !== false) {
      if (!isExpired && receiver.send(item)) return;
      home.onDrop(isExpired ? 'expired' : 'tooLarge', 1);
    }
    if (this.#unacknowledged?.delete(packetId)) this.#settle(packetId);
  }

  #askForRetained(): void {
    const [page] = this.#pages;
    if (!page || this.#state !== 'sending' || this.#paging !== 'idle' || this.#unsent.length > 0) return;
    this.#paging = 'asked';
    const acknowledgements = this.#acknowledgements;
    this.#at.redis.post('retained', { ...this.#at.origin, ...page }, (result) => {
      if (result === false) return;
      if (result.search) page.search = result.search;
      else this.#pages = this.#pages.filter((other) => other !== page);
      this.#paging = result.blocked && acknowledgements === this.#acknowledgements ? 'blocked' : 'idle';
      this.#askForRetained();
    });
  }
}

function idOf(item: Delivery | number): number {
  return typeof item === 'number' ? item : item.packetId;
}

function sizeOf(item: Delivery | number): number {
  return DELIVERY_BYTES + (typeof item === 'number' ? 0 : item.message.topic.length + item.message.payload.length);
}
