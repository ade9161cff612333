// The body of a cached response. A large one is delivered in pieces, as the client takes them. All clients of a thread share
// one copy, which counts against the memory budget once for as long as any of them reads it.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { type HeldBytes, holdBytes, keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';

const pieceBytes = 64 * 1024;

interface Readers {
  count: number;
  readonly held: HeldBytes;
}

const readers = new WeakMap<Buffer, Readers>();

/** The cache leaves half of the budget free, so that it never causes requests to be refused. */
export function hasRoomFor(bytes: number): boolean {
  return keptBytes() + bytes <= memoryBudget.limit / 2;
}

export function canSend(bytes: Buffer): boolean {
  return bytes.length <= pieceBytes || readers.has(bytes) || hasRoomFor(bytes.length);
}

/** `parts`: what to send instead of all `bytes`. */
export function storedBody(bytes: Buffer, parts?: Buffer[]): Body {
  return parts === undefined && bytes.length <= pieceBytes
    ? new BufferBody(bytes)
    : new PacedBody(bytes, parts ?? [bytes]);
}

class PacedBody implements Body {
  readonly length: number;
  private readonly bytes: Buffer;
  private readonly parts: Buffer[];
  private readonly readers: Readers;
  private sink: BodySink | null = null;
  private paused = false;
  private delivering = false;
  private over = false;

  constructor(bytes: Buffer, parts: Buffer[]) {
    this.bytes = bytes;
    this.parts = parts;
    this.length = parts.reduce((sum, part) => sum + part.length, 0);
    this.readers = readers.get(bytes) ?? { count: 0, held: holdBytes(bytes) };
    if (this.readers.count++ > 0) return;
    this.readers.held.add(bytes.length);
    readers.set(bytes, this.readers);
  }

  start(sink: BodySink): void {
    this.sink = sink;
    this.deliver();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.deliver();
  }

  cancel(): void {
    if (this.over) return;
    this.over = true;
    if (--this.readers.count > 0) return;
    this.readers.held.release();
    readers.delete(this.bytes);
  }

  private deliver(): void {
    const { sink, parts } = this;
    if (sink === null || this.delivering) return;
    this.delivering = true;
    while (!this.paused && !this.over && parts.length > 0) {
      const part = parts.shift() as Buffer;
      if (part.length > pieceBytes) parts.unshift(part.subarray(pieceBytes));
      sink.chunk(part.subarray(0, pieceBytes));
    }
    this.delivering = false;
    if (this.over || parts.length > 0) return;
    this.cancel();
    sink.end(null);
  }
}
