// Turns the changes of a memory store into batches for its file. Only the net change since the last batch is written,
// so a message that its subscribers acknowledge in the meantime never reaches the disk.
//
// Retained messages and persistent sessions are saved. Of any other session, only the will is.

import type { SharedMessage } from '../store/kept.ts';
import type { SessionState, StoreObserver } from '../store/memory-session.ts';
import { type Entry, qosOf, type Terms } from '../store/outbox.ts';
import { shifted, wallClockLead } from '../store/steady-clock.ts';
import { type Batch, digestOf, op, toJson } from './format.ts';

export class Journal implements StoreObserver {
  /** Counts all changes, so that a caller can tell whether an operation has changed anything. */
  changes = 0;
  readonly #onChange: () => void;
  #lastId = 0;

  // The objects that are saved in the file, with their row ids. Messages have a reference count instead.
  readonly #sessions = new Map<SessionState, number>();
  readonly #entries = new Map<Entry, number>();
  readonly #retained = new Set<SharedMessage>();
  readonly #references = new Map<SharedMessage, number>();

  // The unsaved changes. Clients wait for those in `#batch`, so they cannot pile up and need not be merged.
  #batch: Batch = [];
  readonly #changedSessions = new Set<SessionState>();
  /** The id of the entry's session, or 0 if the entry is gone. */
  #changedEntries = new Map<Entry, number>();
  readonly #changedRetained = new Set<SharedMessage>();
  readonly #termTexts = new WeakMap<Terms, string>();

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  session(state: SessionState, isNew: boolean): void {
    const isPersistent = isNew && state.expirySeconds > 0;
    if (isPersistent || (isNew && state.will)) this.adoptSession(state, ++this.#lastId, isPersistent);
    if (!this.#sessions.has(state)) return;
    this.#changedSessions.add(state);
    this.#changed();
  }

  subscription(state: SessionState, filter: string): void {
    const id = this.#persistentId(state);
    if (id === undefined) return;
    const subscriber = state.subscriptions.get(filter);
    if (subscriber) {
      const { qos, noLocal, retainAsPublished, identifiers } = subscriber;
      const options = JSON.stringify({ qos, noLocal, retainAsPublished, identifier: identifiers?.[0] });
      this.#batch.push(op.putSubscription, id, filter, options);
    } else this.#batch.push(op.deleteSubscription, id, filter);
    this.#changed();
  }

  unreleased(state: SessionState, packetId: number): void {
    const id = this.#persistentId(state);
    if (id === undefined) return;
    this.#batch.push(state.unreleased?.has(packetId) ? op.putUnreleased : op.deleteUnreleased, id, packetId);
    this.#changed();
  }

  retained(kept: SharedMessage, isRetained: boolean): void {
    if (isRetained === this.#retained.has(kept)) this.#changedRetained.delete(kept);
    else this.#changedRetained.add(kept);
    this.#changed();
  }

  /** The `adopt` methods record a row that the file already has. */
  adoptSession(state: SessionState, id: number, isPersistent: boolean): void {
    this.#lastId = Math.max(this.#lastId, id);
    this.#sessions.set(state, id);
    if (!isPersistent) return;
    state.outbox.onChange = (entry, isHeld) => {
      if (qosOf(entry) === 0) return;
      if (isHeld || this.#entries.has(entry)) this.#changedEntries.set(entry, isHeld ? id : 0);
      else this.#changedEntries.delete(entry);
      this.#changed();
    };
  }

  adoptEntry(entry: Entry, id: number): void {
    this.#lastId = Math.max(this.#lastId, id);
    this.#entries.set(entry, id);
    this.#refer(entry.kept);
  }

  adoptRetained(kept: SharedMessage): void {
    this.#retained.add(kept);
    this.#refer(kept);
  }

  /** Everything that has changed since the last call. The store must not be in the middle of an operation. */
  take(): Batch {
    const batch = this.#batch;
    const entries = this.#changedEntries;
    const unreferred: SharedMessage[] = [];
    this.#batch = [];
    this.#changedEntries = new Map();
    for (const state of this.#changedSessions) this.#writeSession(batch, state);
    this.#changedSessions.clear();
    for (const [entry, session] of entries) {
      const { kept, terms, packetId, state } = entry;
      let id = this.#entries.get(entry);
      if (session === 0) {
        batch.push(op.deleteQueued, id ?? 0);
        this.#entries.delete(entry);
        unreferred.push(kept);
        continue;
      }
      if (id === undefined) {
        this.#entries.set(entry, (id = ++this.#lastId));
        if (this.#refer(kept)) writeMessage(batch, kept);
      }
      const released = Number(state === 'released' || state === 'resendRelease');
      batch.push(op.putQueued, id, session, kept.sequence, this.#textOf(terms), packetId, released);
    }
    for (const kept of this.#changedRetained) {
      const isGone = this.#retained.delete(kept);
      batch.push(isGone ? op.deleteRetained : op.putRetained, kept.sequence);
      if (isGone) unreferred.push(kept);
      else {
        this.#retained.add(kept);
        if (this.#refer(kept)) writeMessage(batch, kept);
      }
    }
    this.#changedRetained.clear();
    // Unreferenced messages are deleted last, because a message may have moved to another queue.
    for (const kept of unreferred) {
      const left = (this.#references.get(kept) ?? 1) - 1;
      if (left > 0) this.#references.set(kept, left);
      else if (this.#references.delete(kept)) batch.push(op.deleteMessage, kept.sequence);
    }
    return batch;
  }

  #writeSession(batch: Batch, state: SessionState): void {
    const id = this.#sessions.get(state) ?? 0;
    if (state.ended) {
      this.#sessions.delete(state);
      batch.push(op.deleteSession, id, op.deleteSubscriptionsOf, id, op.deleteUnreleasedOf, id);
      return;
    }
    const { client, will } = state;
    const leftAt = shifted(state.leftAt, wallClockLead()) ?? null;
    const expirySeconds = this.#persistentId(state) === undefined ? 0 : state.expirySeconds;
    batch.push(op.putSession, id, JSON.stringify(client), will ? toJson(will) : null, expirySeconds, leftAt);
  }

  /** Undefined unless the session has been persistent from its start. */
  #persistentId(state: SessionState): number | undefined {
    return state.outbox.onChange && this.#sessions.get(state);
  }

  /** Increments the message's reference count. Returns true if this is its first reference. */
  #refer(kept: SharedMessage): boolean {
    const count = this.#references.get(kept) ?? 0;
    this.#references.set(kept, count + 1);
    return count === 0;
  }

  #textOf(terms: Terms): string {
    let text = this.#termTexts.get(terms);
    if (text !== undefined) return text;
    const { qos, retainAsPublished, identifiers, share } = terms;
    text = JSON.stringify([qos, retainAsPublished, identifiers, share && digestOf(share)]);
    this.#termTexts.set(terms, text);
    return text;
  }

  #changed(): void {
    this.changes++;
    this.#onChange();
  }
}

function writeMessage(batch: Batch, { sequence, message }: SharedMessage): void {
  const { topic, payload, qos, retain, properties } = message;
  const expiresAt = shifted(message.expiresAt, wallClockLead()) ?? null;
  batch.push(
    op.putMessage,
    sequence,
    topic,
    payload,
    qos,
    Number(retain),
    expiresAt,
    properties ? toJson(properties) : null,
  );
}
