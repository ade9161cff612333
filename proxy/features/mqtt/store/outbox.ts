// The messages on their way to one client, for the memory store.
//
//   add ─▶ waiting ─▶ in flight ─▶ acknowledged
//   replay of retained messages ─┘
//
// A message leaves `waiting` when the socket takes data and the client's Receive Maximum allows it. Retained messages
// are not queued: a replay reads them one by one, in the place that its subscription has among the waiting messages.

import { containBug } from '#proxy/common/process/contain.ts';
import { shareOfAbsent, SHARES } from './budget.ts';
import { ENTRY_BYTES, hasExpired, type MemoryAccount, type SharedMessage } from './kept.ts';
import type { RetainedSearch } from './retained.ts';
import type { Delivery, Message, QoS, Reader, Receiver, StoreOptions } from './store.ts';

/** How a subscriber gets a message. */
export interface Terms {
  readonly qos: QoS;
  readonly retainAsPublished: boolean;
  readonly identifiers: readonly number[] | undefined;
  /** The whole filter, if the subscription is shared. */
  readonly share: string | undefined;
}

export interface Entry {
  readonly kept: SharedMessage;
  readonly terms: Terms;
  /** `resend` and `resendRelease` were sent on an earlier connection. `released` awaits PUBCOMP. */
  state: 'waiting' | 'sent' | 'released' | 'resend' | 'resendRelease';
  /** 0 while the message is waiting. */
  packetId: number;
}

export interface OutboxScope {
  readonly account: MemoryAccount;
  readonly now: () => number;
  readonly onDrop: StoreOptions['onDrop'];
  readonly onFullQueue: StoreOptions['onFullQueue'];
  readonly mayRead: StoreOptions['mayRead'];
}

interface Replay {
  readonly search: RetainedSearch;
  readonly terms: Terms;
  /** The last message before the subscription. Later messages reach the client as ordinary messages. */
  readonly sequence: number;
}

const MAX_PACKET_ID = 65_535;
/** A long queue or replay is sent in slices of this size, so that the thread's other work can continue. */
const STEPS_PER_TURN = 1000;
/** A connected client with less than this in its outbox is keeping up. */
const KEEPING_UP_BYTES = 256 * 1024;

export class SessionOutbox {
  readonly #scope: OutboxScope;
  #receiver: Receiver | undefined;
  #reader: Reader | undefined;
  /** How many more messages the client accepts before it acknowledges one. */
  #quota = 0;
  #waiting: (Entry | undefined)[] = [];
  #head = 0;
  readonly #inFlight = new Map<number, Entry>();
  /** Identifiers to send again, the oldest last. */
  #resend: number[] = [];
  #replays: Map<string, Replay> | undefined;
  #lastId = 0;
  #bytes = 0;
  #flushing = false;
  /** No waiting message expires before this time. */
  nextExpiry = Infinity;
  /** The outbox has missed a message under `skipsAbsent`, and has not been empty since. */
  hasMissed = false;
  /** Called when an entry is added, sent for the first time, received by the client, or no longer held. */
  onChange: ((entry: Entry, isHeld: boolean) => void) | undefined;

  constructor(scope: OutboxScope) {
    this.#scope = scope;
  }

  get length(): number {
    return this.#waiting.length - this.#head + this.#inFlight.size;
  }

  /** Whether a new message would be the next one on the socket. */
  get idle(): boolean {
    return (
      this.#receiver?.writable === true &&
      this.#head === this.#waiting.length &&
      this.#resend.length === 0 &&
      !this.#replays
    );
  }

  get hasQuota(): boolean {
    return this.#quota > 0;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** `others` is the number of other queues that are about to get the same message. */
  fits(bytes: number, qos: QoS, others = 0): boolean {
    if (this.exceedsQueue(bytes, qos)) return false;
    const { account } = this.#scope;
    const needed = bytes + ENTRY_BYTES;
    const keepingUp = this.#receiver !== undefined && this.#bytes < KEEPING_UP_BYTES;
    if (qos === 0) return account.admits(keepingUp ? SHARES.backlog : SHARES.qos0, needed);
    if (keepingUp) return account.admits(SHARES.live, needed);
    const { skipsAbsent, maxSessionBytes } = account.limits;
    if (this.#receiver)
      return account.admits(skipsAbsent && !this.hasMissed ? SHARES.connectedBacklog : SHARES.backlog, needed);
    if (account.admits(SHARES.backlog, needed)) return true;
    const share = shareOfAbsent(this.length, this.#bytes + bytes, maxSessionBytes);
    return account.admits(share, needed + others * ENTRY_BYTES);
  }

  /** QoS 0 may fill only half of the queue, so that it leaves room for messages that must not be lost. */
  exceedsQueue(bytes: number, qos: QoS): boolean {
    const { maxQueuedMessages, maxQueuedBytes } = this.#scope.account.limits;
    const part = qos === 0 ? 0.5 : 1;
    const { length } = this;
    return length > 0 && (length >= maxQueuedMessages * part || this.#bytes + bytes > maxQueuedBytes * part);
  }

  /** Sends a message of QoS 0 without keeping it. The outbox must be `idle`. */
  pass(message: Message, terms: Terms): void {
    const retain = message.retain && terms.retainAsPublished;
    this.#send({ message, qos: 0, retain, packetId: 0, dup: false, identifiers: terms.identifiers });
  }

  add(kept: SharedMessage, terms: Terms): void {
    const entry = this.#hold(kept, terms);
    if (this.idle && this.hasQuota) this.#start(entry);
    else this.#wait(entry);
  }

  /** Adds a message that was saved before a restart. The outbox must not be attached. */
  restore(kept: SharedMessage, terms: Terms, packetId: number, isReleased: boolean): Entry {
    const entry = this.#hold(kept, terms);
    if (packetId === 0) {
      this.#wait(entry);
      return entry;
    }
    entry.state = isReleased ? 'resendRelease' : 'resend';
    entry.packetId = this.#lastId = packetId;
    this.#inFlight.set(packetId, entry);
    return entry;
  }

  /** Replaces an unfinished replay for the same filter. */
  replay(filter: string, replay: Replay): void {
    this.#replays ??= new Map();
    this.#replays.delete(filter);
    this.#replays.set(filter, replay);
  }

  endReplay(filter: string): void {
    this.#replays?.delete(filter);
    if (this.#replays?.size === 0) this.#replays = undefined;
  }

  attach(receiver: Receiver, reader: Reader, receiveMaximum: number): void {
    this.#receiver = receiver;
    this.#reader = reader;
    this.#quota = Math.min(receiveMaximum, MAX_PACKET_ID);
    this.#resend = [...this.#inFlight.keys()].toReversed();
  }

  detach(): void {
    this.#receiver = undefined;
    for (const entry of this.#inFlight.values()) {
      if (entry.state === 'sent') entry.state = 'resend';
      if (entry.state === 'released') entry.state = 'resendRelease';
    }
  }

  flush(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    let steps = 0;
    try {
      while (steps < STEPS_PER_TURN && this.#receiver?.writable && this.#step()) steps++;
    } catch (error) {
      // The publisher's connection may be on the call stack, but the bug concerns this subscriber.
      containBug({ work: 'connection' }, error);
      this.#receiver?.end('unavailable');
    } finally {
      this.#flushing = steps === STEPS_PER_TURN;
    }
    if (!this.#flushing) return;
    setImmediate(() => {
      this.#flushing = false;
      this.flush();
    });
  }

  acknowledge(packetId: number): void {
    this.#finish(packetId);
    this.flush();
  }

  received(packetId: number): boolean {
    const entry = this.#inFlight.get(packetId);
    if (!entry || qosOf(entry) !== 2) return false;
    if (!usesQuota(entry)) this.#quota--;
    entry.state = 'released';
    this.onChange?.(entry, true);
    return true;
  }

  /** False if nothing is waiting. Messages in flight are never dropped. */
  dropOldest(): boolean {
    const entry = this.#shift();
    if (!entry) return false;
    this.#release(entry);
    this.#scope.onDrop('queueFull', 1);
    return true;
  }

  dropExpired(now: number): void {
    if (now < this.nextExpiry) return;
    const { length } = this.takeWaiting(({ kept }) => hasExpired(kept.message, now));
    if (length > 0) this.#scope.onDrop('expired', length);
  }

  takeWaiting(select: (entry: Entry) => boolean): Entry[] {
    const taken: Entry[] = [];
    const left: Entry[] = [];
    this.nextExpiry = Infinity;
    for (const entry of this.#waiting) {
      if (!entry) continue;
      if (select(entry)) {
        this.#release(entry);
        taken.push(entry);
      } else {
        left.push(entry);
        this.nextExpiry = Math.min(this.nextExpiry, entry.kept.message.expiresAt ?? Infinity);
      }
    }
    this.#waiting = left;
    this.#head = 0;
    return taken;
  }

  /** Empties the outbox. Returns the messages whose receipt the client has not confirmed, the oldest first. */
  takeAll(): Entry[] {
    const inFlight = [...this.#inFlight.values()];
    for (const entry of inFlight) this.#release(entry);
    this.#inFlight.clear();
    this.#replays = undefined;
    return [...inFlight.filter(({ state }) => state === 'resend'), ...this.takeWaiting(() => true)];
  }

  /** Returns false if there is nothing to do for now. */
  #step(): boolean {
    if (this.#resend.length > 0) return this.#resendNext();
    const entry = this.#waiting[this.#head];
    const replay = this.#replays?.entries().next().value;
    if (replay && (!entry || entry.kept.sequence > replay[1].sequence)) return this.#replayNext(...replay);
    if (!entry || (qosOf(entry) > 0 && !this.hasQuota)) return false;
    this.#shift();
    if (entry.kept.message.expiresAt !== undefined && hasExpired(entry.kept.message, this.#scope.now())) {
      this.#release(entry);
      this.#scope.onDrop('expired', 1);
    } else this.#start(entry);
    return true;
  }

  #resendNext(): boolean {
    const packetId = this.#resend.at(-1) ?? 0;
    const entry = this.#inFlight.get(packetId);
    if (entry?.state === 'resend' && !this.hasQuota) return false;
    this.#resend.pop();
    if (entry?.state === 'resend') this.#transmit(entry, packetId);
    else if (entry?.state === 'resendRelease') {
      entry.state = 'released';
      this.#quota--;
      this.#receiver?.sendRelease(packetId);
    }
    return true;
  }

  #replayNext(filter: string, { search, terms, sequence }: Replay): boolean {
    // Like QoS 0, a replay leaves half of the queue free. It continues when the client acknowledges a message.
    if (terms.qos > 0 && (!this.hasQuota || (this.#inFlight.size > 0 && !this.fits(0, 0)))) return false;
    const { done, value: kept } = search.next();
    if (done) this.endReplay(filter);
    else if (kept && kept.sequence <= sequence && !hasExpired(kept.message, this.#scope.now())) {
      this.#start(this.#hold(kept, terms));
    }
    return true;
  }

  #wait(entry: Entry): void {
    this.#waiting.push(entry);
    this.nextExpiry = Math.min(this.nextExpiry, entry.kept.message.expiresAt ?? Infinity);
  }

  #start(entry: Entry): void {
    if (qosOf(entry) === 0) {
      this.#release(entry);
      return this.pass(entry.kept.message, entry.terms);
    }
    do this.#lastId = (this.#lastId % MAX_PACKET_ID) + 1;
    while (this.#inFlight.has(this.#lastId));
    this.#inFlight.set(this.#lastId, entry);
    entry.packetId = this.#lastId;
    this.onChange?.(entry, true);
    this.#transmit(entry, this.#lastId);
  }

  #transmit(entry: Entry, packetId: number): void {
    const { kept, terms } = entry;
    const { message } = kept;
    const dup = entry.state === 'resend';
    const retain = message.retain && terms.retainAsPublished;
    entry.state = 'sent';
    this.#quota--;
    const sent = this.#send({ message, qos: qosOf(entry), retain, packetId, dup, identifiers: terms.identifiers });
    if (!sent) this.#finish(packetId);
  }

  #send(delivery: Delivery): boolean {
    if (this.#reader && this.#scope.mayRead?.(this.#reader, delivery.message.topic) === false) return false;
    if (this.#receiver?.send(delivery)) return true;
    this.#scope.onDrop('tooLarge', 1);
    return false;
  }

  #finish(packetId: number): void {
    const entry = this.#inFlight.get(packetId);
    if (!entry) return;
    this.#inFlight.delete(packetId);
    if (usesQuota(entry)) this.#quota++;
    this.#release(entry);
  }

  #shift(): Entry | undefined {
    const entry = this.#waiting[this.#head];
    if (!entry) return undefined;
    this.#waiting[this.#head++] = undefined;
    if (this.#head * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return entry;
  }

  #hold(kept: SharedMessage, terms: Terms): Entry {
    this.#bytes += kept.bytes;
    this.#scope.account.hold(kept);
    const entry: Entry = { kept, terms, state: 'waiting', packetId: 0 };
    this.onChange?.(entry, true);
    return entry;
  }

  #release(entry: Entry): void {
    const { kept } = entry;
    this.onChange?.(entry, false);
    this.#bytes -= kept.bytes;
    if (this.#bytes === 0) this.hasMissed = false;
    this.#scope.account.release(kept);
  }
}

/** A subscriber gets a message at the lower of the two QoS levels (3.8.4). */
export function lowerQos(a: QoS, b: QoS): QoS {
  return a < b ? a : b;
}

export function qosOf({ kept, terms }: Entry): QoS {
  return lowerQos(kept.message.qos, terms.qos);
}

function usesQuota({ state }: Entry): boolean {
  return state === 'sent' || state === 'released';
}
