// A connection's handle to a session of the SQLite store. Each call takes effect in memory at once, and is answered
// when the file has its effect.

import type { MemorySession } from '../store/memory-session.ts';
import type {
  Answer,
  Delivery,
  EndReason,
  Message,
  PublishResult,
  Receiver,
  Session,
  Subscription,
} from '../store/store.ts';
import type { Commits } from './commits.ts';

const maxHeldBytes = 256 * 1024;
const heldOverheadBytes = 256;

export class SqliteSession implements Session {
  readonly present: boolean;
  readonly expirySeconds: number;
  readonly #session: MemorySession;
  readonly #gate: DeliveryGate;
  readonly #commits: Commits;

  constructor(session: MemorySession, gate: DeliveryGate, commits: Commits) {
    this.present = session.present;
    this.expirySeconds = session.expirySeconds;
    this.#session = gate.session = session;
    this.#gate = gate;
    this.#commits = commits;
  }

  resume(): void {
    this.#session.resume();
  }

  subscribe(subscription: Subscription): Answer<boolean> {
    return this.#commits.answer(this.#session.subscribe(subscription));
  }

  unsubscribe(filter: string): Answer<boolean> {
    return this.#commits.answer(this.#session.unsubscribe(filter));
  }

  publish(message: Message, packetId?: number): Answer<PublishResult> {
    const { journal } = this.#commits;
    const { changes } = journal;
    const result = this.#session.publish(message, packetId);
    // A repeat of QoS 2 or a second deletion changes nothing, but the first one may not be stored yet.
    const storesNothing = message.qos === 1 && !message.retain && journal.changes === changes;
    return message.qos === 0 || storesNothing ? result : this.#commits.answer(result);
  }

  awaitsRelease(packetId: number): boolean {
    return this.#session.awaitsRelease(packetId);
  }

  hold(packetId: number): Answer<boolean> {
    return this.#commits.answer(this.#session.hold(packetId));
  }

  release(packetId: number): Answer<boolean> {
    return this.#commits.answer(this.#session.release(packetId));
  }

  acknowledge(packetId: number): void {
    this.#session.acknowledge(packetId);
  }

  received(packetId: number): Answer<boolean> {
    return this.#commits.answer(this.#session.received(packetId));
  }

  close(how: Parameters<Session['close']>[0], recorded?: () => void): void {
    this.#gate.session = undefined;
    this.#session.close(how);
    const stored = this.#commits.stored();
    if (stored) stored.then(recorded, reportedByCommits);
    else recorded?.();
  }
}

/**
 * Holds a message of QoS 2 back until its packet identifier is stored. After a crash it would otherwise be sent under
 * another identifier, and the client would take it twice. Later packets wait behind it, which keeps the order.
 */
export class DeliveryGate implements Receiver {
  /** Undefined once the connection has ended. */
  session: MemorySession | undefined;
  readonly #receiver: Receiver;
  readonly #commits: Commits;
  readonly #onTooLarge: () => void;
  /** The commit that the most recently delayed packet waits for. */
  #awaited: Promise<void> | undefined;
  #heldBytes = 0;

  constructor(receiver: Receiver, commits: Commits, onTooLarge: () => void) {
    this.#receiver = receiver;
    this.#commits = commits;
    this.#onTooLarge = onTooLarge;
  }

  get writable(): boolean {
    return this.#heldBytes < maxHeldBytes && this.#receiver.writable;
  }

  send(delivery: Delivery): boolean {
    if (delivery.qos === 2) this.#awaited = this.#commits.stored() ?? this.#awaited;
    if (this.#awaited === undefined) return this.#receiver.send(delivery);
    this.#hold(delivery.message.topic.length + delivery.message.payload.length, () => {
      if (this.#receiver.send(delivery)) return;
      this.#onTooLarge();
      this.session?.acknowledge(delivery.packetId);
    });
    return true;
  }

  sendRelease(packetId: number): void {
    if (this.#awaited === undefined) this.#receiver.sendRelease(packetId);
    else this.#hold(0, () => this.#receiver.sendRelease(packetId));
  }

  end(reason: EndReason): void {
    this.session = undefined;
    this.#receiver.end(reason);
  }

  #hold(bytes: number, send: () => void): void {
    this.#heldBytes += bytes + heldOverheadBytes;
    this.#awaited?.then(() => {
      const wasFull = this.#heldBytes >= maxHeldBytes;
      this.#heldBytes -= bytes + heldOverheadBytes;
      if (this.#heldBytes === 0) this.#awaited = undefined;
      if (this.session) send();
      return wasFull && this.session?.resume();
    }, reportedByCommits);
  }
}

/** A failed commit has already been logged, and has ended all connections. */
function reportedByCommits(): void {}
