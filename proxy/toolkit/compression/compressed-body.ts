// A body that is compressed while it streams. The chunks of one turn of the event loop are compressed together and flushed,
// so events and tokens are never held back, and many small chunks cost no more than a large one.

import { chargeTo, type CpuAccount, currentAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import type { Coding } from '#proxy/common/primitives/net/negotiate.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { validTrailers } from '#proxy/pipeline/bodies/content-fields.ts';
import { createEncoder, type Encoder, type EncoderOutput } from './encoders.ts';

/** Bytes that are compressed at a time, in about a millisecond. Other requests are served between two parts. */
const partBytes = 128 * 1024;
const joinedBytes = 80 * 1024;
const empty = Buffer.alloc(0);

/** The maximum number of responses that a data thread compresses with brotli or zstd at a time. */
export const maxEncoderStreams = 32;
let encoderStreams = 0;

export function hasEncoderFor(coding: Coding): boolean {
  return coding === 'gzip' || encoderStreams < maxEncoderStreams;
}

export class CompressedBody extends BodyRelay implements EncoderOutput {
  private readonly coding: Coding;
  private readonly encoder: Encoder;
  private queue: Buffer[] = [];
  private queued = 0;
  /** Chunks of the source that the queue or the encoder may still use. */
  private borrowed: Buffer[] = [];
  private holdsStream = false;
  private scheduled = false;
  private encoding = false;
  private paused = false;
  private cpu: CpuAccount | null = null;
  private sourcePaused = false;
  private sourceEnded = false;
  private trailers: HeaderList | null = null;

  constructor(source: Body, coding: Coding, level: number) {
    super(source);
    this.coding = coding;
    this.encoder = createEncoder(coding, level, this);
  }

  override get length(): number {
    return -1;
  }

  // ── for the reader ──

  override start(sink: BodySink): void {
    this.cpu = currentAccount();
    this.holdsStream = this.coding !== 'gzip' && !this.over;
    if (this.holdsStream) encoderStreams++;
    super.start(sink);
  }

  override pause(): void {
    this.paused = true;
    this.applyBackPressure();
  }

  override resume(): void {
    this.paused = false;
    this.schedule();
    this.applyBackPressure();
  }

  override cancel(cause: ProxyError | null): void {
    this.release();
    super.cancel(cause);
  }

  // ── for the source ──

  override chunk(data: Buffer): void {
    if (this.over) return;
    this.queue.push(data);
    if (this.source.recycle !== undefined) this.borrowed.push(data);
    this.count(data.length);
    this.schedule();
    this.applyBackPressure();
  }

  override end(trailers: HeaderList | null): void {
    this.sourceEnded = true;
    this.trailers = trailers;
    this.encodePart();
  }

  override error(cause: ProxyError): void {
    this.release();
    super.error(cause);
  }

  // ── for the encoder ──

  encoded(data: Buffer): void {
    super.chunk(data);
  }

  partDone(last: boolean): void {
    this.encoding = false;
    this.recycleChunks();
    if (last) {
      this.release();
      super.end(validTrailers(this.trailers));
      return;
    }
    this.schedule();
    this.applyBackPressure();
  }

  failed(cause: unknown): void {
    this.release();
    this.breakOff(new ProxyError('Internal', `cannot compress the body: ${String(cause)}`, { cause }));
  }

  private get canEncode(): boolean {
    return !this.over && !this.paused && !this.encoding && (this.queued > 0 || this.sourceEnded);
  }

  private schedule(): void {
    if (this.scheduled || !this.canEncode) return;
    this.scheduled = true;
    setImmediate(() => {
      this.scheduled = false;
      this.encodePart();
    });
  }

  private encodePart(): void {
    if (!this.canEncode) return;
    chargeTo(this.cpu);
    const part = this.takePart();
    this.count(-part.length);
    this.encoding = true;
    try {
      this.encoder.encode(part, this.sourceEnded && this.queued === 0);
    } catch (error) {
      this.failed(error);
    }
  }

  /** Small chunks are joined. A large one is a part of its own, which saves a copy. */
  private takePart(): Buffer {
    const { queue } = this;
    const [first = empty] = queue;
    if (first.length > partBytes) {
      queue[0] = first.subarray(partBytes);
      return first.subarray(0, partBytes);
    }
    let bytes = 0;
    const count = queue.findIndex(({ length }, index) => (bytes += length) > joinedBytes && index > 0);
    const chunks = queue.splice(0, count === -1 ? queue.length : count);
    return chunks.length > 1 ? Buffer.concat(chunks) : first;
  }

  /** Without this, the read buffers of 150 responses of 64 KiB cause a full garbage collection. */
  private recycleChunks(): void {
    const { borrowed, queue } = this;
    // Each entry of the queue is one of the newest chunks, or the rest of one.
    for (const data of borrowed.splice(0, borrowed.length - queue.length)) this.source.recycle?.(data);
  }

  private applyBackPressure(): void {
    const full = this.paused || this.queued >= partBytes;
    if (full === this.sourcePaused || this.sourceEnded) return;
    this.sourcePaused = full;
    if (full) super.pause();
    else super.resume();
  }

  private count(bytes: number): void {
    this.queued += bytes;
    memoryBudget.bodies += bytes;
  }

  private release(): void {
    if (this.holdsStream) encoderStreams--;
    this.holdsStream = false;
    this.queue = [];
    this.borrowed = [];
    this.count(-this.queued);
    this.encoder.close();
  }
}
