// What a proxy reports besides its acks: the latest payload of each topic. Reports are lossy by design and never an
// input to compile. Oversized payloads and topics over the limit are dropped and counted.

import { maxReportBytes } from '#proxy/common/contract/messages.ts';

const maxTopics = 32;

export class Reports {
  taken = 0;
  dropped = 0;
  private readonly newest = new Map<string, unknown>();

  /** Returns false if the report was dropped. */
  take(topic: string, payload: unknown): boolean {
    if (sizeOf(payload) > maxReportBytes || (this.newest.size >= maxTopics && !this.newest.has(topic))) {
      this.dropped++;
      return false;
    }
    this.taken++;
    this.newest.set(topic, payload);
    return true;
  }

  get(topic: string): unknown {
    return this.newest.get(topic);
  }

  topics(): readonly string[] {
    return [...this.newest.keys()];
  }
}

/** A payload nested too deeply to serialise counts as too large. */
function sizeOf(payload: unknown): number {
  try {
    return Buffer.byteLength(JSON.stringify(payload) ?? '');
  } catch (error) {
    if (error instanceof RangeError) return Infinity;
    throw error;
  }
}
