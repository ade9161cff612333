// Collects messages for a few milliseconds, because a call of Kafka costs as much for a hundred messages as for one. Each topic
// has batches of its own: a topic that does not exist would fail the others with it.
//
//   add ──▶ waiting ──5 ms, or enough for a batch──▶ sending, at most 4 batches a topic ──▶ done
//    └── false: no room

export interface Message {
  readonly key?: Buffer;
  readonly value: Buffer;
  readonly headers?: ReadonlyMap<string, string>;
}

export interface BatchKit {
  /** Must end at some time. */
  readonly send: (topic: string, messages: readonly Message[]) => Promise<void>;
  readonly timer: (ms: number, fn: () => void) => () => void;
  readonly now: () => number;
  /** Sends one batch of a topic at a time, so that no batch overtakes another. */
  readonly isOrdered?: boolean;
}

/** Null = a broker has the message. */
export type Done = (error: Error | null) => void;

interface Waiting extends Message {
  readonly size: number;
  readonly since: number;
  readonly done: Done;
}

interface Topic {
  readonly name: string;
  waiting: Waiting[];
  bytes: number;
  sending: number;
  cancelTimer: (() => void) | null;
}

const gatherMs = 5;
/** Bytes. Brokers take 1 MiB a partition by default; a message that is larger goes alone. */
const largestBatch = 768 * 1024;
/** Bytes that wait or are on their way. */
export const mostHeld = 16 * 1024 * 1024;
/** What a message takes beside its text. */
const messageSize = 256;
const longestWaitMs = 10_000;

export class Batches implements Disposable {
  private readonly kit: BatchKit;
  private readonly mostSending: number;
  private readonly topics = new Map<string, Topic>();
  private held = 0;
  private empty: PromiseWithResolvers<void> | null = null;

  constructor(kit: BatchKit) {
    this.kit = kit;
    this.mostSending = kit.isOrdered === true ? 1 : 4;
  }

  /** False when there is no room. */
  add(name: string, message: Message, done: Done): boolean {
    let size = message.value.length + (message.key?.length ?? 0) + messageSize;
    for (const [header, text] of message.headers ?? []) size += Buffer.byteLength(header) + Buffer.byteLength(text);
    if (this.held + size > mostHeld) return false;
    this.held += size;
    let topic = this.topics.get(name);
    if (topic === undefined) {
      topic = { name, waiting: [], bytes: 0, sending: 0, cancelTimer: null };
      this.topics.set(name, topic);
    }
    topic.waiting.push({ ...message, size, since: this.kit.now(), done });
    topic.bytes += size;
    if (topic.bytes >= largestBatch) this.flush(topic);
    else this.flushSoon(topic);
    return true;
  }

  /** Resolves when every message has been sent or given up. */
  emptied(): Promise<void> {
    return this.held === 0 ? Promise.resolve() : (this.empty ??= Promise.withResolvers()).promise;
  }

  /** Sends what waits without waiting for more. */
  [Symbol.dispose](): void {
    for (const topic of this.topics.values()) this.flush(topic);
  }

  private flushSoon(topic: Topic): void {
    if (topic.sending >= this.mostSending) return;
    topic.cancelTimer ??= this.kit.timer(gatherMs, () => this.flush(topic));
  }

  private flush(topic: Topic): void {
    topic.cancelTimer?.();
    topic.cancelTimer = null;
    while (topic.waiting.length > 0 && topic.sending < this.mostSending) void this.send(topic, this.take(topic));
  }

  private take(topic: Topic): Waiting[] {
    let bytes = 0;
    let count = 0;
    for (const { size } of topic.waiting) {
      if (count > 0 && bytes + size > largestBatch) break;
      bytes += size;
      count++;
    }
    topic.bytes -= bytes;
    return topic.waiting.splice(0, count);
  }

  private async send(topic: Topic, batch: readonly Waiting[]): Promise<void> {
    const oldest = this.kit.now() - longestWaitMs;
    const fresh = batch.filter(({ since }) => since > oldest);
    let failure: Error | null = null;
    topic.sending++;
    try {
      if (fresh.length > 0) await this.kit.send(topic.name, fresh);
    } catch (error) {
      failure = error as Error;
    }
    topic.sending--;
    for (const { since, size, done } of batch) {
      this.held -= size;
      done(since > oldest ? failure : new Error(`not sent within ${longestWaitMs / 1000} s`));
    }
    if (topic.waiting.length > 0) this.flushSoon(topic);
    else if (topic.sending === 0) this.topics.delete(topic.name);
    if (this.held > 0) return;
    this.empty?.resolve();
    this.empty = null;
  }
}
