// A ring buffer of redacted requests: each new entry replaces the oldest.

import type { SeenRequest } from '#proxy/common/contract/reports/seen-requests.ts';
import type { Redacted } from './redact.ts';

export interface KeptSample {
  /** A per-thread sequence number, so that a request has the same ID in every list. */
  readonly serial: number;
  /** Monotonic milliseconds. */
  readonly at: number;
  readonly request: Redacted;
}

export class RecentSamples {
  readonly entries: KeptSample[] = [];
  private readonly size: number;
  private next = 0;

  constructor(size: number) {
    this.size = size;
  }

  /** Returns the entry that it replaces. */
  add(entry: KeptSample): KeptSample | undefined {
    const replaced = this.entries[this.next];
    this.entries[this.next] = entry;
    this.next = (this.next + 1) % this.size;
    return replaced;
  }
}

/** Newest first. `thread` is unique to the thread and its start. */
export function seenOf(entries: readonly KeptSample[], thread: string, now: number): SeenRequest[] {
  return entries
    .toSorted((a, b) => b.serial - a.serial)
    .map(({ serial, at, request }) => ({ id: `${thread}-${serial}`, ageMs: now - at, ...request }));
}
