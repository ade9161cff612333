// Batches writes: everything queued during a loop iteration is written in one setImmediate, with one call per socket. This
// reduced the CPU time per request from 1.49 to 1.27 times that of nginx. Client and server side of HTTP/1.1 use it. Callers
// must respect back-pressure: stop when `full` is true, and continue when `writable` is called.

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { failSocket } from './socket-events.ts';
import { type BufferRecycler, LentMemory } from './lent-memory.ts';

export interface WriteOwner {
  /** Called when `full` is false again, if it was true when read. */
  writable(): void;
  /** Called after queued data was passed to the socket. */
  flushed(): void;
}

/** Small parts of a message are joined into one string, which is faster than a vectored write. */
const joinBytes = 2 * 1024;
/** Smaller parts are copied together, lest a blocked socket keep thousands of them and their read buffers. */
const smallPart = 1024;
/**
 * Number of small parts after which they are copied without waiting for the end of the iteration. A read of 64 KiB can
 * contain ten thousand chunks, and an iteration one read for each connection.
 */
const maxParts = 256;
/** Larger messages, up to this size, are joined in a buffer that the connections of a thread share. */
const sharedBytes = 8 * 1024;
/** TLS would copy the parts of a message together anyway. Up to the size of one record, doing so here is faster. */
const tlsRecordBytes = 16 * 1024;
let shared = Buffer.allocUnsafeSlow(sharedBytes);

export class WriteBatch {
  /** Bytes passed to the socket so far. */
  written = 0;
  private readonly socket: Socket;
  private readonly isTls: boolean;
  private readonly owner: WriteOwner;
  private readonly maxQueued: number;
  private parts: (string | Buffer)[] = [];
  private queued = 0;
  private ending = false;
  private scheduled = false;
  /** The socket is full and will emit `drain`. */
  private blocked = false;
  /** `full` was true when it was last read. */
  private reportedFull = false;
  private lent: LentMemory | null = null;

  constructor(socket: Socket, owner: WriteOwner, maxQueued = 64 * 1024) {
    this.socket = socket;
    this.isTls = socket instanceof TLSSocket;
    this.owner = owner;
    this.maxQueued = maxQueued;
  }

  /** Queues bytes; a string is one character per byte (latin1). */
  add(part: string | Buffer): void {
    this.parts.push(part);
    this.queued += part.length;
    if (!this.scheduled) this.schedule();
    if (this.parts.length >= maxParts && this.queued < this.parts.length * smallPart) this.gather();
  }

  /** Queues data in a buffer that is returned to `lender`, if it has recycle(). */
  addLent(part: Buffer, lender: BufferRecycler | null): void {
    if (lender !== null && lender.recycle !== undefined) {
      this.lent ??= new LentMemory(this.socket);
      this.lent.add(part, lender);
    }
    this.add(part);
  }

  /** Ends the connection after the queued data. */
  end(): void {
    this.ending = true;
    if (!this.scheduled) this.schedule();
  }

  get full(): boolean {
    if (!this.blocked && this.queued < this.maxQueued) return false;
    this.reportedFull = true;
    return true;
  }

  /** Nothing is queued, and the socket is not full. */
  get idle(): boolean {
    return this.queued === 0 && !this.blocked;
  }

  /** Bytes queued here and in the socket. */
  get buffered(): number {
    return this.queued + this.socket.writableLength;
  }

  /** Discards queued data, because the socket is about to be destroyed. */
  drop(): void {
    this.parts = [];
    this.queued = 0;
    this.ending = false;
    this.lent?.forget();
  }

  /** Must be called on `drain`. */
  drained(): void {
    this.blocked = false;
    this.lent?.giveBack();
    this.notifyWritable();
  }

  flush(): void {
    this.scheduled = false;
    const { socket, parts } = this;
    if (parts.length > 0) {
      this.written += this.queued;
      const isSmall = this.queued <= joinBytes || this.queued < parts.length * smallPart;
      const copied = parts.length > 1 && (isSmall || this.canShare || (this.isTls && this.queued <= tlsRecordBytes));
      // Marked as blocked during the write, so that data queued from a callback waits for the result.
      this.blocked = !(copied ? this.writeCopy(parts) : this.write(parts));
      // Not replaced, because a discarded array in the old generation would retain its parts until a full collection.
      while (parts.length > 0) parts.pop();
      this.queued = 0;
      if (copied) this.lent?.copied();
      else this.lent?.handedOver();
      this.owner.flushed();
      this.notifyWritable();
    }
    if (this.ending && this.queued === 0) {
      this.ending = false;
      socket.end();
    }
  }

  /** Destroys the socket after a bug in flush(). */
  fail(error: unknown): void {
    this.drop();
    failSocket(this.socket, error);
  }

  private gather(): void {
    this.parts = [copyOf(this.parts, this.queued)];
    this.lent?.copied();
  }

  private writeCopy(parts: (string | Buffer)[]): boolean {
    const { socket, queued } = this;
    if (queued <= joinBytes) return socket.write(join(parts), 'latin1');
    if (!this.canShare) return socket.write(copyOf(parts, queued));
    const more = socket.write(copyInto(shared, parts).subarray(0, queued));
    // The kernel has not accepted everything, so the socket keeps this buffer.
    if (socket.writableLength > 0) shared = Buffer.allocUnsafeSlow(sharedBytes);
    return more;
  }

  /** Whether the write will probably be done with the shared buffer when it returns. With TLS it never is. */
  private get canShare(): boolean {
    return !this.isTls && this.queued <= sharedBytes && this.socket.writableLength === 0;
  }

  private write(parts: (string | Buffer)[]): boolean {
    const first = parts[0] as string | Buffer;
    const { socket } = this;
    const taken = this.lent?.taken;
    if (parts.length === 1) {
      return typeof first === 'string' ? socket.write(first, 'latin1', taken) : socket.write(first, taken);
    }
    socket.cork();
    let more = true;
    const last = parts.length - 1;
    for (let i = 0; i <= last; i++) {
      const part = parts[i] as string | Buffer;
      const callback = i === last ? taken : undefined;
      more = typeof part === 'string' ? socket.write(part, 'latin1', callback) : socket.write(part, callback);
    }
    socket.uncork();
    return more;
  }

  private notifyWritable(): void {
    if (!this.reportedFull || this.blocked) return;
    this.reportedFull = false;
    this.owner.writable();
  }

  private schedule(): void {
    this.scheduled = true;
    waiting.push(this);
    if (waiting.length === 1) setImmediate(flushBatches);
  }
}

function join(parts: readonly (string | Buffer)[]): string {
  let text = '';
  for (const part of parts) text += typeof part === 'string' ? part : part.toString('latin1');
  return text;
}

function copyOf(parts: readonly (string | Buffer)[], size: number): Buffer {
  return copyInto(Buffer.allocUnsafeSlow(size), parts);
}

function copyInto(whole: Buffer, parts: readonly (string | Buffer)[]): Buffer {
  let at = 0;
  for (const part of parts) at += typeof part === 'string' ? whole.write(part, at, 'latin1') : part.copy(whole, at);
  return whole;
}

/** Two alternating lists: data queued while a batch is written belongs to the next one. */
let waiting: WriteBatch[] = [];
let flushing: WriteBatch[] = [];

/** Writes the queued data of every WriteBatch of this thread to its socket. */
export function flushBatches(): void {
  const batch = waiting;
  waiting = flushing;
  flushing = batch;
  for (let i = 0; i < batch.length; i++) {
    const writer = batch[i] as WriteBatch;
    try {
      writer.flush();
    } catch (error) {
      writer.fail(error);
    }
  }
  batch.length = 0;
}
