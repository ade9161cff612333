// The messages for one partition. Only one batch is in flight at a time, so that messages keep their order.
//
//   waiting ──▶ batch ──▶ stored, refused, or given up after 10 s
//      ▲         │ ▲
//      │         └─┘ transient failure: the same batch again, with the same sequence number
//      └─────────┘ too large or invalid: again in smaller batches, until the culprit is alone

import { backOff } from '#proxy/common/primitives/back-off.ts';
import type { Failure, Message, ProducerId, RecordBatch } from './brokers.ts';
import type { Idempotence } from './idempotence.ts';

/** Null means that the brokers have the message. */
export type Done = (error: Error | null) => void;

export interface QueuedMessage extends Message {
  readonly size: number;
  readonly since: number;
  readonly done: Done;
}

export interface Batch extends RecordBatch {
  readonly owner: Partition;
  readonly messages: readonly QueuedMessage[];
  readonly bytes: number;
  readonly since: number;
  producer: ProducerId | null;
  sequence: number;
  isOver: boolean;
}

export interface TopicState {
  readonly name: string;
  /** Shrinks when a broker finds a batch too large. */
  maxBatchBytes: number;
  /** Why the latest lookup of its leaders failed. */
  fault: string;
}

/** How long a message waits to be sent, and how long its batch then waits to be confirmed. */
export const maxWaitMs = 10_000;
/** Shorter while no broker has reported the topic's partitions, because there is no leader change to wait for. */
const maxLookupWaitMs = 6000;
const stalledMs = 1000;

export const backoffMs = (failures: number): number => backOff(25, 1000, failures);

export class Partition<Topic extends TopicState = TopicState> {
  readonly topic: Topic;
  /** -1 for messages that wait until the partitions of their topic are known. */
  readonly index: number;
  leader: string | null = null;
  /** Size of the messages that are queued or in flight. */
  bytes = 0;
  private readonly idempotence: Idempotence | null;
  private waiting: QueuedMessage[] = [];
  private batch: Batch | null = null;
  /** Infinity while the batch is in flight. */
  private sendAt = -Infinity;
  private failures = 0;
  private fault = '';
  /** Shrinks while an invalid message is being isolated. */
  private maxCount = Infinity;
  private producer: ProducerId | null = null;
  private nextSequence = 0;

  constructor(topic: Topic, index: number, idempotence: Idempotence | null) {
    this.topic = topic;
    this.index = index;
    this.idempotence = idempotence;
  }

  add(message: QueuedMessage): void {
    this.waiting.push(message);
    this.bytes += message.size;
  }

  /** Removes the messages that are not in a batch yet. */
  drain(count = Infinity): QueuedMessage[] {
    const messages = this.waiting.splice(0, count);
    this.bytes -= sizeOf(messages);
    return messages;
  }

  isStalled(now: number): boolean {
    if (this.failures > 0 || (this.leader === null && this.index >= 0)) return true;
    const oldest = this.batch?.messages[0] ?? this.waiting[0];
    return oldest !== undefined && now - oldest.since >= stalledMs;
  }

  /** The producer ID of the batch that can be sent now. */
  nextProducer(now: number): ProducerId | null | 'pending' {
    if (this.bytes === 0 || now < this.sendAt) return 'pending';
    return this.batch?.producer ?? this.idempotence?.current() ?? null;
  }

  /** The batch to send. `settle` takes its outcome. */
  take(producer: ProducerId | null, now: number): Batch {
    const batch = (this.batch ??= this.newBatch(now));
    batch.producer = producer;
    batch.sequence = producer !== null && producer === this.producer ? this.nextSequence : 0;
    this.sendAt = Infinity;
    return batch;
  }

  settle(batch: Batch, failure: Failure | null, now: number): void {
    if (batch.isOver) return;
    if (failure === null) {
      this.producer = batch.producer;
      this.nextSequence = (batch.sequence + batch.messages.length) % 2 ** 31;
      return this.finish(batch, null);
    }
    const { kind, reason } = failure;
    if (kind === 'tooLarge' || kind === 'invalid') return this.narrow(batch, failure);
    if (kind === 'sequence' && batch.producer !== null) {
      this.idempotence?.discard(batch.producer);
      batch.producer = null;
    } else if (kind === 'idempotence' && batch.producer !== null) {
      this.idempotence?.fallBack(reason);
      batch.producer = null;
    } else if (kind !== 'transient') {
      this.idempotence?.raiseEpoch(batch.producer);
      return this.finish(batch, new Error(reason));
    }
    this.fault = reason;
    this.sendAt = now + backoffMs(++this.failures);
  }

  private get maxWaitMs(): number {
    return this.index < 0 ? maxLookupWaitMs : maxWaitMs;
  }

  /** Fails the messages that have waited too long. */
  expire(now: number): void {
    const { batch } = this;
    const isLate = ({ since }: { readonly since: number }): boolean => now - since >= this.maxWaitMs;
    if (batch !== null && isLate(batch)) {
      this.idempotence?.raiseEpoch(batch.producer);
      this.finish(batch, this.timeout('confirmed'));
    }
    const fresh = this.waiting.findIndex((message) => !isLate(message));
    if (fresh === 0 || this.waiting.length === 0) return;
    const error = this.timeout('sent');
    for (const { done } of this.drain(fresh < 0 ? Infinity : fresh)) done(error);
  }

  /** Called before the partition and its sequence number are discarded. */
  forget(): void {
    this.idempotence?.raiseEpoch(this.producer);
  }

  private newBatch(since: number): Batch {
    let bytes = 0;
    let count = 0;
    for (const { size } of this.waiting) {
      if (count >= this.maxCount || (count > 0 && bytes + size > this.topic.maxBatchBytes)) break;
      bytes += size;
      count++;
    }
    this.maxCount *= 2;
    const messages = this.waiting.splice(0, count);
    return { owner: this, partition: this.index, messages, bytes, since, producer: null, sequence: 0, isOver: false };
  }

  /** Fails only the offending messages, and queues the others again. */
  private narrow(batch: Batch, { kind, reason, culprits = [] }: Failure): void {
    const { messages } = batch;
    // An earlier attempt may have used up the sequence number.
    if (this.failures > 0) this.idempotence?.raiseEpoch(batch.producer);
    const blamed = new Set(messages.length === 1 ? messages : culprits.flatMap((at) => messages[at] ?? []));
    if (blamed.size === 0) {
      if (kind === 'tooLarge') this.topic.maxBatchBytes = Math.min(this.topic.maxBatchBytes, batch.bytes / 2);
      else this.maxCount = Math.floor(messages.length / 2);
    }
    this.waiting = messages.filter((message) => !blamed.has(message)).concat(this.waiting);
    this.finish(batch, new Error(reason), [...blamed]);
  }

  private finish(batch: Batch, error: Error | null, messages = batch.messages): void {
    batch.isOver = true;
    this.batch = null;
    this.sendAt = -Infinity;
    this.failures = 0;
    if (error === null) this.fault = '';
    this.bytes -= sizeOf(messages);
    for (const { done } of messages) done(error);
  }

  private timeout(what: string): Error {
    const { name, fault } = this.topic;
    const isOffline = this.leader === null && this.index >= 0;
    const reason = isOffline ? `partition ${this.index} has no leader` : this.fault || fault || 'no response';
    return new Error(`a message for topic ${name} was not ${what} within ${this.maxWaitMs / 1000} s: ${reason}`);
  }
}

function sizeOf(messages: readonly QueuedMessage[]): number {
  return messages.reduce((sum, { size }) => sum + size, 0);
}
