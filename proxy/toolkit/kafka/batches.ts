// Assigns messages to partitions, looks up their leaders, and sends each leader its batches. Messages are collected for
// a few milliseconds, because a request costs as much for a hundred messages as for one. A stalled partition does not
// block the others.

import type { Timer } from '#proxy/common/process/clock.ts';
import type { Message, ProduceRequest } from './brokers.ts';
import { Idempotence, type IdempotenceDeps } from './idempotence.ts';
import { backoffMs, type Batch, type Done, Partition, type TopicState, type QueuedMessage } from './partition.ts';

export interface BatchDeps extends IdempotenceDeps {
  readonly timer: Timer;
  readonly isIdempotent: boolean;
}

interface Topic extends TopicState {
  /** By index. -1 holds the messages that arrived before the first metadata response for the topic. */
  readonly partitions: Map<number, Partition<Topic>>;
  /** 0 until it is known. */
  count: number;
  /** The partition of the last message without a key. */
  turn: number;
  /** When its leaders are looked up again, even if nothing fails. */
  staleAt: number;
  /** The earliest time of the next lookup. Infinity during a lookup. */
  lookupAt: number;
  lookups: number;
}

interface Request extends ProduceRequest<Batch> {
  bytes: number;
}

const gatherMs = 5;
/** How often retries and timeouts are checked. */
const tickMs = 50;
const metadataMs = 60_000;
/** By default, brokers accept 1 MiB per batch. A larger message is sent alone. */
const maxRequestBytes = 768 * 1024;
const maxRequestsPerBroker = 5;
const maxLookups = 16;
/** Queued or in flight. Stalled partitions may hold the same amount again without affecting the others. */
export const maxHeldBytes = 16 * 1024 * 1024;
/** Memory overhead of a message in addition to its content. */
const messageSize = 256;

export class Batches {
  private readonly deps: BatchDeps;
  private readonly idempotence: Idempotence | null;
  private readonly topics = new Map<string, Topic>();
  /** Partitions with messages, least recently served first. */
  private readonly busy = new Set<Partition<Topic>>();
  private readonly requests = new Map<string, number>();
  private lookups = 0;
  private held = 0;
  private stalled = 0;
  private pruneAt = -Infinity;
  private wakeUp: { readonly at: number; readonly cancel: () => void } | null = null;
  private empty: PromiseWithResolvers<void> | null = null;

  constructor(deps: BatchDeps) {
    this.deps = deps;
    this.idempotence = deps.isIdempotent ? new Idempotence(deps, () => this.wake(0)) : null;
  }

  /** False when there is no room. */
  add(name: string, message: Message, done: Done): boolean {
    let size = message.value.length + (message.key?.length ?? 0) + messageSize;
    for (const [header, text] of message.headers ?? []) size += Buffer.byteLength(header) + Buffer.byteLength(text);
    const now = this.deps.now();
    if (now >= this.pruneAt) this.prune(now);
    const partition = this.partitionFor(this.topicOf(name), message, now);
    const reserve = partition.isStalled(now) ? 0 : Math.min(this.stalled, maxHeldBytes);
    if (this.held + size > maxHeldBytes + reserve) return false;
    this.held += size;
    const release: Done = (error) => {
      this.held -= size;
      done(error);
      if (this.held > 0) return;
      this.empty?.resolve();
      this.empty = null;
    };
    this.enqueue(partition, { ...message, size, since: now, done: release });
    this.wake(gatherMs, now);
    return true;
  }

  /** Resolves when every message has been sent or has failed. */
  emptied(): Promise<void> {
    return this.held === 0 ? Promise.resolve() : (this.empty ??= Promise.withResolvers()).promise;
  }

  /** Forgets idle topics, so that their next message waits for the current number of partitions. */
  private prune(now: number): void {
    this.pruneAt = now + 1000;
    for (const { name, staleAt, partitions } of this.topics.values()) {
      if (now < staleAt || [...partitions.values()].some(({ bytes }) => bytes > 0)) continue;
      for (const partition of partitions.values()) partition.forget();
      this.topics.delete(name);
    }
  }

  private topicOf(name: string): Topic {
    let topic = this.topics.get(name);
    if (topic === undefined) {
      const lookup = { staleAt: -Infinity, lookupAt: -Infinity, lookups: 0, fault: '' };
      topic = { name, partitions: new Map(), count: 0, turn: -1, maxBatchBytes: maxRequestBytes, ...lookup };
      this.topics.set(name, topic);
    }
    return topic;
  }

  private partitionFor(topic: Topic, { key }: Message, now: number): Partition<Topic> {
    const { count } = topic;
    if (count === 0) return this.partitionAt(topic, -1);
    if (key !== undefined) return this.partitionAt(topic, this.deps.brokers.hash(key) % count);
    // Without a key, any partition will do. Prefer a working partition, then one that at least has a leader.
    let best = this.partitionAt(topic, (topic.turn + 1) % count);
    for (let step = 2; step <= count && best.isStalled(now); step++) {
      const next = this.partitionAt(topic, (topic.turn + step) % count);
      if (best.leader === null || !next.isStalled(now)) best = next;
    }
    topic.turn = best.index;
    return best;
  }

  private partitionAt(topic: Topic, index: number): Partition<Topic> {
    let partition = topic.partitions.get(index);
    if (partition === undefined) {
      partition = new Partition(topic, index, this.idempotence);
      topic.partitions.set(index, partition);
    }
    return partition;
  }

  private enqueue(partition: Partition<Topic>, message: QueuedMessage): void {
    partition.add(message);
    this.busy.add(partition);
  }

  private wake(ms: number, now = this.deps.now()): void {
    if (this.wakeUp !== null && this.wakeUp.at <= now + ms) return;
    this.wakeUp?.cancel();
    this.wakeUp = { at: now + ms, cancel: this.deps.timer(ms, () => this.work()) };
  }

  private work(): void {
    this.wakeUp = null;
    const now = this.deps.now();
    const open = new Map<string, Request>();
    let stalled = 0;
    for (const partition of this.busy) {
      partition.expire(now);
      if (partition.bytes === 0) {
        this.busy.delete(partition);
        continue;
      }
      const { topic } = partition;
      const isStalled = partition.isStalled(now);
      if (isStalled) stalled += partition.bytes;
      const isDue = (isStalled || now >= topic.staleAt) && now >= topic.lookupAt;
      if (isDue && this.lookups < maxLookups) void this.lookUp(partition, now);
      this.pack(partition, open, now);
    }
    this.stalled = stalled;
    for (const request of open.values()) void this.send(request);
    if (this.busy.size > 0) this.wake(tickMs, now);
  }

  /** Puts the next batch of the partition into a request for its leader, if it can be sent now. */
  private pack(partition: Partition<Topic>, open: Map<string, Request>, now: number): void {
    const { leader, topic } = partition;
    if (leader === null) return;
    const producer = partition.nextProducer(now);
    if (producer === 'pending') return;
    const key = `${leader} ${topic.name} ${producer?.id} ${producer?.epoch}`;
    let request = open.get(key);
    if (request === undefined || request.bytes + partition.bytes > maxRequestBytes) {
      const inProgress = this.requests.get(leader) ?? 0;
      if (inProgress >= maxRequestsPerBroker) return;
      this.requests.set(leader, inProgress + 1);
      if (request !== undefined) void this.send(request);
      request = { leader, topic: topic.name, producer, batches: [], bytes: 0 };
      open.set(key, request);
    }
    const batch = partition.take(producer, now);
    request.batches.push(batch);
    request.bytes += batch.bytes;
  }

  private async send(request: Request): Promise<void> {
    const { leader, topic, batches } = request;
    const outcomes = await this.deps.brokers.produce(request);
    const inProgress = (this.requests.get(leader) ?? 1) - 1;
    if (inProgress === 0) this.requests.delete(leader);
    else this.requests.set(leader, inProgress);
    const now = this.deps.now();
    for (const [at, outcome] of outcomes.entries()) {
      const batch = batches[at];
      if (batch === undefined) continue;
      batch.owner.settle(batch, outcome, now);
      this.requeue(this.topics.get(topic)?.partitions.get(batch.partition));
    }
    const hasBacklog = batches.some(({ owner }) => owner.bytes >= owner.topic.maxBatchBytes);
    this.wake(hasBacklog ? 0 : gatherMs, now);
  }

  /** Moves the partition to the back of the queue. */
  private requeue(partition: Partition<Topic> | undefined): void {
    if (partition !== undefined && this.busy.delete(partition)) this.busy.add(partition);
  }

  private async lookUp(asker: Partition<Topic>, since: number): Promise<void> {
    const { topic } = asker;
    topic.lookups = since - topic.lookupAt < 1000 ? topic.lookups + 1 : 0;
    topic.lookupAt = Infinity;
    this.lookups++;
    // A broker that is cut off from its cluster keeps reporting stale leaders.
    const answer = await this.deps.brokers.leaders(topic.name, topic.lookups >= 4);
    this.lookups--;
    const now = this.deps.now();
    topic.lookupAt = now + backoffMs(topic.lookups);
    this.requeue(asker);
    if (Array.isArray(answer)) {
      this.learn(topic, answer, now);
    } else {
      topic.fault = answer.reason;
      const refused = answer.kind === 'transient' ? [] : this.partitionAt(topic, -1).drain();
      const error = new Error(answer.reason);
      for (const { done } of refused) done(error);
    }
    this.wake(0, now);
  }

  private learn(topic: Topic, leaders: readonly (string | null)[], now: number): void {
    if (now >= topic.staleAt) {
      topic.staleAt = now + metadataMs;
      // The limit of the topic may have been raised.
      topic.maxBatchBytes = maxRequestBytes;
    }
    topic.fault = '';
    topic.count = leaders.length;
    for (const index of leaders.keys()) this.partitionAt(topic, index);
    for (const partition of topic.partitions.values()) partition.leader = leaders[partition.index] ?? null;
    for (const message of this.partitionAt(topic, -1).drain())
      this.enqueue(this.partitionFor(topic, message, now), message);
  }
}
