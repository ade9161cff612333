// Remembers the endpoints that have responded without TLS. If such a server closes a new connection, it has crashed or is
// stopping, and the error must not suggest that its port expects TLS.
//
// All data threads share a table with one bit for each hash of an endpoint. Bits are never cleared. If two endpoints have
// the same bit, an error message may lack the suggestion to use TLS, and nothing else changes.

import { crc32 } from 'node:zlib';
import type { Counters, OpenCounters } from '#proxy/common/process/counter-lease.ts';

/** The size of the table, in words of 32 bits. After 10,000 different endpoints, 7 % of the bits are set. */
const wordCount = 4096;

export class PlainTextServers {
  private readonly openCounters: OpenCounters;
  private counters: Counters | null = null;

  constructor(openCounters: OpenCounters) {
    this.openCounters = openCounters;
  }

  add(endpoint: string): void {
    const hash = crc32(endpoint);
    Atomics.or(this.words, (hash >>> 5) % wordCount, 1 << (hash % 32));
  }

  has(endpoint: string): boolean {
    const hash = crc32(endpoint);
    return (Atomics.load(this.words, (hash >>> 5) % wordCount) & (1 << (hash % 32))) !== 0;
  }

  private get words(): Int32Array {
    return (this.counters ??= this.openCounters('plain-text servers', wordCount)).words;
  }
}
