// Base class for streams on both client and server side: windows, state of both directions, and queued data.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';
import type { ParserLimits } from '#proxy/protocols/http/limits.ts';
import type { FieldBlock } from './fields/field-block.ts';
import type { WindowGrowth } from './growing-windows.ts';
import { defaultUrgency } from './urgency.ts';

/** The methods of the connection that streams use. */
export interface StreamOwner {
  readonly sendWindow: number;
  readonly receiveWindow: number;
  readonly maxQueued: number;
  /** Returns bytes that the reader has taken to the receive windows of the stream and the connection. */
  consumed(stream: Stream, bytes: number): void;
  /** Called when the stream has data to send. */
  ready(stream: Stream): void;
  /** Resets the stream with an error code, without notifying the subclass. */
  reset(stream: Stream, code: number): void;
  /** Called when both directions have ended. */
  ended(stream: Stream): void;
}

/** Queued chunks up to this number are not copied together, because they are usually sent in the same iteration. */
const fewPieces = 4;

export abstract class Stream {
  readonly id: number;
  /** Server: when the request arrived, by `performance.now()`. */
  declare readonly startedAt?: number;
  sendWindow: number;
  receiveWindow: number;
  /** Delivered bytes that were not yet added to the peer's window. */
  unannounced = 0;
  growth: WindowGrowth | null = null;
  /** The peer has sent END_STREAM. */
  remoteDone: boolean;
  /** We have sent END_STREAM. */
  localDone = false;
  /** The stream was removed from the connection. */
  gone = false;
  /** 0 means none. */
  deadline = 0;
  /** Deadline for progress of queued data. */
  stallDeadline = 0;
  /** Bytes sent since `stallDeadline` was set. */
  moved = 0;
  /** Streams with a lower urgency value are sent first. */
  urgency: number = defaultUrgency;
  /** Whether the stream is in the send queue. */
  listed = false;
  nextListed: Stream | null = null;
  queued = 0;
  /** Server: size of the request head, which stays in memory while the stream is open. */
  headBytes = 0;
  /** Limits for field blocks of the peer. Null for those of the connection. */
  headLimits: ParserLimits | null = null;
  protected readonly owner: StreamOwner;
  /** Source of the data, which takes its buffers back. */
  protected source: Body | null = null;
  private sourcePaused = false;
  private first: Buffer | null = null;
  private firstAt = 0;
  private rest: Buffer[] | null = null;
  /** Only used while more data is queued than arrives in an iteration. */
  private pieces: Pieces | null = null;
  /** END_STREAM follows the queued data. */
  private ending = false;
  private trailers: HeaderList | null = null;

  constructor(owner: StreamOwner, id: number, remoteDone: boolean) {
    this.owner = owner;
    this.id = id;
    this.sendWindow = owner.sendWindow;
    this.receiveWindow = owner.receiveWindow;
    this.remoteDone = remoteDone;
  }

  /** Kind of the next allowed field block (blockOf). */
  abstract get expects(): number;
  /** Called with a field block: a head or trailers. `ended`: it has END_STREAM. */
  abstract onBlock(block: FieldBlock, ended: boolean): void;
  abstract onData(data: Buffer): void;
  /** Called for END_STREAM on a DATA frame. */
  abstract onEnd(): void;
  /** Called if the stream is aborted: reset by the peer, protocol error, or lost connection. */
  abstract onGone(cause: ProxyError): void;
  /** Called when all data up to END_STREAM is queued for the socket. */
  abstract onSent(): void;
  /** Called when the deadline has expired. */
  abstract onExpired(): void;
  /** Size of received data that was not delivered yet. */
  abstract get held(): number;
  /** Called on each tick of the connection clock. */
  look(_now: number): void {}
  /** Size of all frames, received and sent. */
  abstract count(bytesIn: number, bytesOut: number): void;

  // ── sending ──

  protected send(data: Buffer): void {
    this.queued += data.length;
    if (this.first === null) {
      this.first = data;
      this.firstAt = 0;
    } else if (this.rest === null) {
      this.rest = [data];
    } else if (this.rest.length < fewPieces) {
      this.rest.push(data);
    } else {
      this.pieces ??= new Pieces();
      if (this.pieces.add(this.rest, data)) this.source?.recycle?.(data);
    }
    this.owner.ready(this);
    if (!this.sourcePaused && this.queued >= this.owner.maxQueued) {
      this.sourcePaused = true;
      this.source?.pause();
    }
  }

  protected endSending(trailers: HeaderList | null): void {
    this.ending = true;
    this.trailers = trailers;
    this.owner.ready(this);
  }

  /** Discards the queued data. */
  forget(): void {
    this.first = null;
    this.rest = null;
    this.pieces = null;
    this.queued = 0;
    this.ending = false;
  }

  /** Whether the next `bytes` are the last ones of the stream. */
  endsWith(bytes: number): boolean {
    return this.ending && this.trailers === null && bytes === this.queued;
  }

  /** Whether only END_STREAM remains to be sent. */
  get atEnd(): boolean {
    return this.ending && this.queued === 0;
  }

  get lastFields(): HeaderList | null {
    return this.trailers;
  }

  /** Returns up to `limit` bytes of queued data as one piece. */
  peek(limit: number): Buffer {
    const first = this.first as Buffer;
    const { firstAt } = this;
    if (firstAt === 0 && first.length <= limit) return first;
    return first.subarray(firstAt, Math.min(first.length, firstAt + limit));
  }

  /** Removes `bytes` returned by peek(). Returns the chunk if it is used up. */
  take(bytes: number): Buffer | null {
    const { first } = this;
    this.queued -= bytes;
    this.firstAt += bytes;
    if (first === null || this.firstAt < first.length) return null;
    this.first = this.rest?.shift() ?? null;
    if (this.rest?.length === 0) {
      this.rest = null;
      this.pieces = null;
    }
    this.firstAt = 0;
    return first;
  }

  get lender(): Body | null {
    return this.source;
  }

  /** Called when the source can continue. */
  goOn(): void {
    if (!this.sourcePaused || this.queued > this.owner.maxQueued / 2) return;
    this.sourcePaused = false;
    this.source?.resume();
  }
}
