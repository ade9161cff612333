// Writes frames. All connections of a thread share a scratch buffer, with a section for each. Everything that a connection
// queues during a loop iteration is sent in one write, in a setImmediate. Large payloads are passed by reference. The sender
// must respect back-pressure (`blocked`).

import type { Socket } from 'node:net';
import { failSocket } from '#proxy/protocols/http/socket-events.ts';
import { type BufferRecycler, LentMemory } from '#proxy/protocols/http/lent-memory.ts';
import { frameHeaderBytes } from './frames.ts';

export interface WriterOwner {
  /** Called before a write, to add data that was waiting for its turn. */
  fill(): void;
  /** Called after queued data was passed to the socket. */
  flushed(): void;
}

const scratchBytes = 64 * 1024;
/**
 * Payloads up to this size are copied after their frame header, which is faster than another part in a vectored write. So
 * are the sections of a connection, if other connections have written between them. Copies of larger payloads would often
 * fill the scratch buffer, and a replaced one stays in memory until a full collection.
 */
const copyBytes = 4 * 1024;

let scratch: Buffer = Buffer.allocUnsafeSlow(scratchBytes);
let used = 0;
/**
 * All connections of a thread write into `scratch`. The writer that wrote last is kept here, because only that writer
 * can append to its bytes.
 */
const open: { writer: FrameWriter | null } = { writer: null };

export class FrameWriter {
  /** Bytes queued since the last write. */
  queued = 0;
  /** Bytes passed to the socket so far. */
  written = 0;
  /** The socket is full and will emit `drain`. */
  blocked = false;
  private readonly socket: Socket;
  private readonly owner: WriterOwner;
  private parts: Buffer[] = [];
  private start = 0;
  /** Number of the scratch buffer that the socket may still read. */
  reads = -1;
  private scheduled = false;
  private ending = false;
  private lent: LentMemory | null = null;

  constructor(socket: Socket, owner: WriterOwner) {
    this.socket = socket;
    this.owner = owner;
  }

  /** Reserves `bytes` of contiguous memory. Write to `memory[position]`, then call advance(). */
  reserve(bytes: number): void {
    if (open.writer === this && scratch.length - used >= bytes) return;
    open.writer?.close();
    if (scratch.length - used < bytes) {
      beginScratch(Buffer.allocUnsafeSlow(Math.max(scratchBytes, bytes)));
    }
    open.writer = this;
    this.start = used;
  }

  get memory(): Buffer {
    return scratch;
  }

  get position(): number {
    return used;
  }

  advance(bytes: number): void {
    used += bytes;
    this.queued += bytes;
    if (!this.scheduled) this.schedule();
  }

  /** Writes a frame header `ahead` bytes after the reserved position, without advancing. */
  putHead(ahead: number, length: number, typeAndFlags: number, stream: number): void {
    let at = used + ahead;
    scratch[at++] = length >>> 16;
    scratch[at++] = length >>> 8;
    scratch[at++] = length;
    scratch[at++] = typeAndFlags >>> 8;
    scratch[at++] = typeAndFlags;
    scratch[at++] = stream >>> 24;
    scratch[at++] = stream >>> 16;
    scratch[at++] = stream >>> 8;
    scratch[at] = stream;
  }

  /** Writes a frame of 32-bit integers. */
  numbers(typeAndFlags: number, stream: number, ...values: readonly number[]): void {
    const length = values.length * 4;
    this.reserve(frameHeaderBytes + length);
    this.putHead(0, length, typeAndFlags, stream);
    let at = used + frameHeaderBytes;
    for (const value of values) {
      scratch[at++] = value >>> 24;
      scratch[at++] = value >>> 16;
      scratch[at++] = value >>> 8;
      scratch[at++] = value;
    }
    this.advance(frameHeaderBytes + length);
  }

  payload(typeAndFlags: number, stream: number, data: Buffer): void {
    const { length } = data;
    if (length <= copyBytes) {
      this.reserve(frameHeaderBytes + length);
      this.putHead(0, length, typeAndFlags, stream);
      data.copy(scratch, used + frameHeaderBytes);
      this.advance(frameHeaderBytes + length);
      return;
    }
    this.reserve(frameHeaderBytes);
    this.putHead(0, length, typeAndFlags, stream);
    this.advance(frameHeaderBytes);
    this.close();
    this.parts.push(data);
    this.queued += length;
  }

  /** Called when all of `chunk` is queued or copied. */
  giveBack(chunk: Buffer, lender: BufferRecycler | null): void {
    if (lender === null || lender.recycle === undefined) return;
    this.lent ??= new LentMemory(this.socket);
    this.lent.add(chunk, lender);
  }

  /** Schedules a write in this loop iteration, even if nothing is queued yet. */
  wake(): void {
    if (!this.scheduled) this.schedule();
  }

  /** Ends the connection after the queued data. */
  end(): void {
    this.ending = true;
    this.wake();
  }

  /** Discards queued data, because the socket is about to be destroyed. */
  drop(): void {
    if (open.writer === this) open.writer = null;
    this.parts = [];
    this.queued = 0;
    this.ending = false;
    this.lent?.forget();
  }

  /** Must be called on `drain`. */
  drained(): void {
    this.blocked = false;
    this.lent?.giveBack();
  }

  flush(): void {
    this.scheduled = false;
    this.owner.fill();
    if (open.writer === this) {
      this.close();
      open.writer = null;
    }
    const { parts, queued } = this;
    if (queued > 0) {
      this.written += queued;
      this.parts = [];
      this.queued = 0;
      this.blocked = !this.write(parts, queued);
      // A discarded array in the old generation would retain its buffers until a full collection.
      parts.length = 0;
      this.lent?.handedOver();
    }
    this.owner.flushed();
    if (this.ending && this.queued === 0) {
      this.ending = false;
      this.socket.end();
    }
  }

  /** Bytes queued here and in the socket. */
  get buffered(): number {
    return this.queued + this.socket.writableLength;
  }

  /** Whether the socket may still read from the scratch buffer. */
  get busy(): boolean {
    return this.socket.writableLength > 0;
  }

  private write(parts: readonly Buffer[], size: number): boolean {
    const { socket } = this;
    const taken = this.lent?.taken;
    if (parts.length === 1) return socket.write(parts[0] as Buffer, taken);
    if (size <= copyBytes) return socket.write(Buffer.concat(parts, size), taken);
    socket.cork();
    let more = true;
    const last = parts.length - 1;
    for (let i = 0; i <= last; i++) more = socket.write(parts[i] as Buffer, i === last ? taken : undefined);
    socket.uncork();
    return more;
  }

  /** Destroys the socket after a bug in flush(). */
  fail(error: unknown): void {
    this.drop();
    failSocket(this.socket, error);
  }

  private close(): void {
    if (used > this.start) this.parts.push(scratch.subarray(this.start, used));
    this.start = used;
  }

  private schedule(): void {
    this.scheduled = true;
    waiting.push(this);
    if (waiting.length === 1) setImmediate(flushFrames);
  }
}

/** Two alternating lists: data queued while a batch is written belongs to the next one. */
let waiting: FrameWriter[] = [];
let flushing: FrameWriter[] = [];

/** Writes the queued frames of every HTTP/2 connection of this thread to its socket. */
export function flushFrames(): void {
  const batch = waiting;
  waiting = flushing;
  flushing = batch;
  // Checked before their next write, because the kernel has usually accepted earlier data by then.
  if (asideReaders.length > 0 && !asideReaders.some(isBusy)) asideReaders.length = 0;
  for (let i = 0; i < batch.length; i++) {
    const writer = batch[i] as FrameWriter;
    try {
      writer.flush();
    } catch (error) {
      writer.fail(error);
    }
    if (writer.busy && writer.reads !== scratchNumber) {
      writer.reads = scratchNumber;
      readers.push(writer);
    }
  }
  batch.length = 0;
  if (waiting.length > 0 || open.writer !== null) return;
  if (readers.length > 0) changeScratch();
  used = 0;
}

/** Connections whose sockets may still read `scratch`, because the kernel or TLS has not processed all data. */
let readers: FrameWriter[] = [];
let scratchNumber = 0;
/** The other scratch buffer, which may still have readers. */
let aside: Buffer | null = null;
let asideReaders: FrameWriter[] = [];

/** Switches to the other buffer for the next iteration, or to a new one if that still has readers. */
function changeScratch(): void {
  const free = asideReaders.length === 0 ? aside : null;
  aside = scratch.length === scratchBytes ? scratch : null;
  asideReaders = readers;
  beginScratch(free ?? Buffer.allocUnsafeSlow(scratchBytes));
}

/** `memory` has no more readers. */
function beginScratch(memory: Buffer): void {
  scratch = memory;
  used = 0;
  readers = [];
  scratchNumber++;
}

function isBusy(writer: FrameWriter): boolean {
  return writer.busy;
}
