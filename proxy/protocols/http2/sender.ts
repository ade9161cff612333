// The sending half of a connection. It encodes heads, and sends DATA of all streams in turn, one frame each, within the
// windows of the peer. Heads are queued immediately, DATA at the end of the loop iteration. All responses of an iteration
// are therefore sent in one write, with a share for each stream.

import type { Socket } from 'node:net';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { clock } from '#proxy/protocols/http/clock.ts';
import { FrameWriter, type WriterOwner } from './frame-writer.ts';
import { defaultFrameSize, defaultWindow, flag, frameHeaderBytes, frameType, largestWindow } from './frames.ts';
import { fieldsBound, HpackEncoder } from './hpack/hpack-encoder.ts';
import { sendTrailers } from './fields/response-block.ts';
import type { Stream } from './stream.ts';

/** Maximum DATA per write, so that a fast client does not block others of the thread. */
const turnBytes = 256 * 1024;
/** Size of a block without its fields: table size updates and the pseudo-fields of a response. */
const blockOverhead = 32;

export interface SenderOwner {
  /** Called when the last frame of the stream is queued. */
  sent(stream: Stream): void;
  /** Called when the stream is blocked by a window of the peer. */
  stalled(stream: Stream): void;
  progress(stream: Stream, bytes: number): void;
  flushed(): void;
}

export class Sender implements WriterOwner {
  readonly writer: FrameWriter;
  readonly encoder: HpackEncoder = new HpackEncoder();
  /** Send window of the connection, in bytes. */
  window: number = defaultWindow;
  /** When the window was exhausted, or 0. */
  shutSince = 0;
  /** Initial window and maximum frame size from the peer's SETTINGS. */
  initialWindow: number = defaultWindow;
  private readonly owner: SenderOwner;
  private head: Stream | null = null;
  private tail: Stream | null = null;
  private block = 0;
  private isInBlock = false;

  constructor(socket: Socket, owner: SenderOwner) {
    this.owner = owner;
    this.writer = new FrameWriter(socket, this);
  }

  /** Whether streams wait for the window of the connection. */
  get starved(): boolean {
    return this.head !== null && this.window <= 0;
  }

  /** Returns false if the increment is too large (RFC 9113 6.9.1). */
  open(increment: number): boolean {
    this.window += increment;
    this.shutSince = 0;
    if (this.head !== null) this.writer.wake();
    return this.window <= largestWindow;
  }

  /** Adds a stream after others of the same urgency, so that they take turns. */
  list(stream: Stream): void {
    if (stream.listed) return;
    stream.listed = true;
    this.writer.wake();
    const { head, tail } = this;
    if (head === null || tail === null || tail.urgency <= stream.urgency) {
      stream.nextListed = null;
      if (tail === null) this.head = stream;
      else tail.nextListed = stream;
      this.tail = stream;
    } else if (head.urgency > stream.urgency) {
      stream.nextListed = head;
      this.head = stream;
    } else {
      let before = head;
      while (before.nextListed !== null && before.nextListed.urgency <= stream.urgency) before = before.nextListed;
      stream.nextListed = before.nextListed;
      before.nextListed = stream;
    }
  }

  /** Called when the urgency of a stream has changed. */
  relist(stream: Stream): void {
    if (!stream.listed) return;
    if (this.head === stream) {
      this.unlist(stream);
    } else {
      let before = this.head;
      while (before !== null && before.nextListed !== stream) before = before.nextListed;
      if (before === null) return;
      before.nextListed = stream.nextListed;
      if (this.tail === stream) this.tail = before;
      stream.listed = false;
    }
    this.list(stream);
  }

  // ── field blocks ──

  /** Reserves memory for `headers` and `extra` bytes for other fields, and prepares the encoder. */
  beginBlock(headers: HeaderList, extra: number): void {
    // An exception has interrupted the previous block, so the encoder's table no longer matches the peer's.
    if (this.isInBlock) this.abandonBlock();
    this.isInBlock = true;
    const bound = blockOverhead + extra + fieldsBound(headers);
    const { writer } = this;
    writer.reserve(frameHeaderBytes + bound);
    this.block = writer.position + frameHeaderBytes;
    this.encoder.begin(writer.memory, this.block);
  }

  /** Sends the block and returns its size in bytes. */
  endBlock(stream: number, end: boolean): number {
    const { writer, encoder, block } = this;
    const length = encoder.at - block;
    this.isInBlock = false;
    const flags = end ? flag.endStream | flag.endHeaders : flag.endHeaders;
    if (length > defaultFrameSize) return this.splitBlock(stream, end, length);
    writer.putHead(0, length, (frameType.headers << 8) | flags, stream);
    writer.advance(frameHeaderBytes + length);
    return frameHeaderBytes + length;
  }

  /** Discards an invalid block, whose changes to the dynamic table have not reached the peer. */
  abandonBlock(): void {
    this.isInBlock = false;
    this.encoder.startOver();
  }

  private splitBlock(stream: number, end: boolean, length: number): number {
    const { writer } = this;
    const whole = Buffer.from(writer.memory.subarray(this.block, this.block + length));
    for (let at = 0; at < length; at += defaultFrameSize) {
      const part = whole.subarray(at, Math.min(length, at + defaultFrameSize));
      const last = at + part.length === length ? flag.endHeaders : 0;
      const type = at === 0 ? frameType.headers : frameType.continuation;
      writer.payload((type << 8) | last | (at === 0 && end ? flag.endStream : 0), stream, part);
    }
    return length + frameHeaderBytes;
  }

  // ── DATA ──

  fill(): void {
    const { writer, owner } = this;
    let left = writer.blocked ? 0 : turnBytes;
    while (this.head !== null && left > 0) {
      const stream = this.head;
      const { queued } = stream;
      const size = Math.min(stream.sendWindow, this.window, defaultFrameSize, queued);
      if (size <= 0 && queued > 0 && this.window <= 0 && !stream.gone) break;
      this.unlist(stream);
      if (stream.gone) continue;
      if (queued > 0) {
        if (size <= 0) {
          owner.stalled(stream);
          continue;
        }
        left -= this.data(stream, size);
      }
      if (stream.localDone) continue;
      if (stream.atEnd) this.finish(stream);
      else if (stream.queued > 0) this.list(stream);
      stream.goOn();
    }
    if (this.starved && this.head !== null) owner.stalled(this.head);
    else if (this.head !== null && !writer.blocked) writer.wake();
  }

  flushed(): void {
    this.owner.flushed();
    if (this.head !== null && !this.writer.blocked && this.window > 0) this.writer.wake();
  }

  private data(stream: Stream, limit: number): number {
    const { writer } = this;
    const data = stream.peek(limit);
    const { length } = data;
    const last = stream.endsWith(length);
    writer.payload((frameType.data << 8) | (last ? flag.endStream : 0), stream.id, data);
    stream.count(0, length + frameHeaderBytes);
    stream.sendWindow -= length;
    this.window -= length;
    if (this.window === 0) this.shutSince = clock.now;
    const chunk = stream.take(length);
    if (chunk !== null) writer.giveBack(chunk, stream.lender);
    this.owner.progress(stream, length);
    if (last) this.sent(stream);
    return length + frameHeaderBytes;
  }

  private finish(stream: Stream): void {
    const { lastFields } = stream;
    if (lastFields === null) {
      this.writer.payload((frameType.data << 8) | flag.endStream, stream.id, nothing);
      stream.count(0, frameHeaderBytes);
    } else {
      stream.count(0, sendTrailers(this, stream.id, lastFields));
    }
    this.sent(stream);
  }

  private sent(stream: Stream): void {
    stream.localDone = true;
    this.owner.sent(stream);
  }

  private unlist(stream: Stream): void {
    this.head = stream.nextListed;
    if (this.head === null) this.tail = null;
    stream.nextListed = null;
    stream.listed = false;
  }
}

const nothing: Buffer = Buffer.alloc(0);
