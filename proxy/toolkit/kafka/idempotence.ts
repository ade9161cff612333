// Manages the producer ID with which brokers recognise repeated batches. If the brokers provide none, messages are sent
// without it.

import type { KafkaBrokers, ProducerId } from './brokers.ts';

export interface IdempotenceDeps {
  readonly brokers: KafkaBrokers;
  readonly now: () => number;
  /** Called with the reason when messages are sent without a producer ID. */
  readonly onFallback: (reason: string) => void;
}

/** How long messages wait for an ID. */
const maxWaitMs = 5000;
const retryMs = 100;
/** An administrator may have granted the permission by then. */
const afterRefusalMs = 300_000;
const maxEpoch = 32_766;

export class Idempotence {
  private readonly deps: IdempotenceDeps;
  private readonly onAnswer: () => void;
  private producer: ProducerId | null = null;
  private askAt = -Infinity;
  private waitUntil: number | null = null;
  private reason = 'no broker has answered the request for a producer ID';

  constructor(deps: IdempotenceDeps, onAnswer: () => void) {
    this.deps = deps;
    this.onAnswer = onAnswer;
  }

  /** The ID for a new batch. Null if the batch is sent without an ID. */
  current(): ProducerId | null | 'pending' {
    if (this.producer !== null) return this.producer;
    const now = this.deps.now();
    this.waitUntil ??= now + maxWaitMs;
    if (now >= this.askAt) void this.ask();
    if (now < this.waitUntil) return 'pending';
    this.deps.onFallback(this.reason);
    return null;
  }

  /**
   * For when a partition's next sequence number is unknown. Reusing one would make the broker acknowledge a new batch without
   * writing it. A higher epoch starts all sequences at 0, and makes the broker refuse older batches that arrive late (KIP-360).
   */
  raiseEpoch(used: ProducerId | null): void {
    if (used === null || used !== this.producer) return;
    this.producer = used.epoch < maxEpoch ? { id: used.id, epoch: used.epoch + 1 } : null;
  }

  discard(used: ProducerId): void {
    if (used.id === this.producer?.id) this.producer = null;
  }

  fallBack(reason: string): void {
    this.producer = null;
    this.waitUntil = -Infinity;
    this.askAt = this.deps.now() + afterRefusalMs;
    this.reason = reason;
  }

  private async ask(): Promise<void> {
    this.askAt = Infinity;
    const answer = await this.deps.brokers.producerId();
    const now = this.deps.now();
    if ('id' in answer) {
      this.producer = answer;
      this.waitUntil = null;
      this.askAt = now;
    } else if (answer.kind !== 'transient') {
      this.fallBack(answer.reason);
    } else {
      this.askAt = now + (now < (this.waitUntil ?? now) ? retryMs : maxWaitMs);
      this.reason = answer.reason;
    }
    this.onAnswer();
  }
}
