// Collects a request body before a pool with `bufferRequests` is called. The server then gets a Content-Length, and never
// waits for a slow client. The client is paused while a piece is being written, so a body holds little memory.
//
//   in memory ──▶ complete: BufferBody
//      └─ too large, or memory is short ─▶ temporary file ──▶ complete: StoredBody
//                                             ├─ no writable folder ─▶ ResumedBody, which streams
//                                             └─ space is full ──────▶ ResumedBody if it has a length, else 503

import { codeOf } from '#proxy/common/primitives/errors.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { HeldBytes, keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { firstPiece, Pieces } from '#proxy/protocols/exchange/pieces.ts';
import { type BodyBuffer, bodyBufferLimits, BodyReservation } from './body-space.ts';
import { ResumedBody } from './resumed-body.ts';
import { StoredBody } from './stored-body.ts';
import { TemporaryFile } from './temporary-file.ts';
import { WriteBuffers } from './write-buffers.ts';

/** Called once, with the body to send or with the reason why there is none. */
export type Collected = (outcome: Body | ProxyError) => void;

/** Whether the body is already complete in memory or in a file, and so need not be collected. */
export function isComplete(body: Body): boolean {
  return body instanceof BufferBody || body instanceof StoredBody;
}

export class BodyCollector implements BodySink {
  private readonly source: Body;
  private readonly buffer: BodyBuffer;
  private readonly client: string;
  /** The callback for the outcome. Null once it has been called, or collecting has been stopped. */
  private done: Collected | null = null;
  /** The bytes that are not in the file. */
  private chunks: Buffer[] = [];
  private pieces: Pieces | null = null;
  private pendingBytes = 0;
  /** Charges the memory budget for the chunks that are not in `buffers`. */
  private readonly held: HeldBytes;
  /** The reusable buffers for writes. Null unless the body is too large for memory, and also while memory is short. */
  private buffers: WriteBuffers | null = null;
  private disk: { readonly file: TemporaryFile; readonly reservation: BodyReservation } | null = null;
  /** Cancels the deadline of the current write. Null unless a write is in progress. */
  private cancelDeadline: (() => void) | null = null;
  private hasEnded = false;
  private trailers: HeaderList | null = null;
  private stored: StoredBody | null = null;
  private resumed: ResumedBody | null = null;

  /** `client` is the address whose share of the space the body uses. */
  constructor(source: Body, buffer: BodyBuffer, client: string) {
    this.source = source;
    this.buffer = buffer;
    this.client = client;
    this.held = new HeldBytes(source.account ?? null);
  }

  /** `done` may be called before this returns. The caller must call release() in the end, whatever the outcome. */
  begin(done: Collected): void {
    const { source } = this;
    const isLarge = source.length > bodyBufferLimits.memoryBytes;
    if (isLarge && !new BodyReservation(this.buffer, this.client).couldHold(source.length)) {
      this.buffer.space.deps.count('streamed');
      return done(source);
    }
    this.done = done;
    source.start(this);
  }

  /**
   * Stops collecting without calling `done`, or frees the collected body. A server that is already reading the body
   * still gets the rest.
   */
  release(cause: ProxyError | null): void {
    if (this.done !== null) {
      this.discard();
      this.source.cancel(cause);
    }
    this.held.release();
    this.buffers?.release();
    this.stored?.release();
  }

  // ── sink of the source ──

  get copiesChunks(): boolean {
    return this.buffers !== null && this.done !== null;
  }

  chunk(data: Buffer): void {
    if (this.resumed !== null) return this.resumed.chunk(data);
    if (this.done === null) return;
    this.keep(data);
    if (this.cancelDeadline !== null) this.source.pause();
    else if (this.mustWrite) this.write();
  }

  end(trailers: HeaderList | null): void {
    if (this.resumed !== null) return this.resumed.end(trailers);
    this.hasEnded = true;
    this.trailers = trailers;
    if (this.cancelDeadline === null) this.complete();
  }

  error(cause: ProxyError): void {
    if (this.resumed !== null) return this.resumed.error(cause);
    const { done } = this;
    if (done === null) return;
    this.discard();
    done(cause);
  }

  // ── the file ──

  private keep(data: Buffer): void {
    this.pendingBytes += data.length;
    if (this.buffers !== null) return this.buffers.add(this.chunks, data);
    // A client that sends one byte at a time must not cost one object per byte.
    if (this.chunks.length === 0) this.chunks.push(firstPiece(data));
    else (this.pieces ??= new Pieces()).add(this.chunks, data);
    this.held.add(data.length);
  }

  private get mustWrite(): boolean {
    const bytes = this.pendingBytes;
    const { memoryBytes } = bodyBufferLimits;
    if (this.disk === null ? bytes > memoryBytes : bytes >= memoryBytes) return true;
    return bytes !== this.source.length && this.isMemoryShort;
  }

  /** Bodies move to disk at half of the memory budget, well before the proxy would have to refuse requests. */
  private get isMemoryShort(): boolean {
    return keptBytes() > memoryBudget.limit / 2 || this.source.account?.over === true;
  }

  private write(): void {
    const { space } = this.buffer;
    const { file, reservation } = (this.disk ??= this.createFile());
    const { chunks, pendingBytes: bytes } = this;
    if (!reservation.growTo(file.size + bytes)) return this.onFull(file);
    const heldBytes = this.held.bytes;
    const reuse = this.buffers?.handOver();
    this.chunks = [];
    this.pieces = null;
    this.pendingBytes = 0;
    if (this.isMemoryShort) {
      this.buffers?.release();
      this.buffers = null;
    } else {
      this.buffers ??= new WriteBuffers(this.source.account ?? null);
    }
    this.source.pause();
    this.cancelDeadline = space.deps.timer(bodyBufferLimits.writeMs, () => {
      space.warnUnwritable(new Error(`a write took longer than ${bodyBufferLimits.writeMs} ms`));
      this.refuse('the disk for request bodies does not respond');
    });
    file.append(chunks, bytes, (error) => {
      if (this.done === null) return;
      this.cancelDeadline?.();
      this.cancelDeadline = null;
      if (error === null) {
        this.held.add(-heldBytes);
        reuse?.();
      } else {
        this.chunks = [...chunks, ...this.chunks];
        space.warnUnwritable(error);
      }
      if (this.hasEnded) this.complete();
      else if (error === null) this.source.resume();
      else if (codeOf(error) === 'ENOSPC' || codeOf(error) === 'EDQUOT') this.onFull(file);
      else this.stream(file);
    });
  }

  private createFile(): { file: TemporaryFile; reservation: BodyReservation } {
    const reservation = new BodyReservation(this.buffer, this.client);
    return { reservation, file: new TemporaryFile(this.buffer.space.deps.folder, () => reservation.release()) };
  }

  /**
   * If the space is full, a body with a length is streamed. A body without one is refused, because a server that needs
   * a length would take the streamed body for an empty one.
   */
  private onFull(file: TemporaryFile): void {
    if (this.source.length >= 0) return this.stream(file);
    this.refuse(
      'no space to buffer a request body without a length; raise --body-buffer-size, or turn off buffering for the route',
    );
  }

  // ── outcomes ──

  private complete(): void {
    const { chunks, trailers, disk } = this;
    if (this.done === null) return;
    if (disk === null) return this.finish(new BufferBody(chunks, trailers));
    this.buffer.space.deps.count('stored');
    this.stored = new StoredBody(disk.file, chunks, trailers);
    this.finish(this.stored);
  }

  private stream(file: TemporaryFile): void {
    this.buffer.space.deps.count('streamed');
    this.stored = new StoredBody(file, this.chunks, null);
    const { done } = this;
    // Clearing `done` makes `copiesChunks` false. That must happen before pause(), because the source checks it there.
    this.done = null;
    this.chunks = [];
    this.resumed = new ResumedBody(this.stored, this.source);
    this.source.pause();
    done?.(this.resumed);
  }

  private refuse(reason: string): void {
    const error = new ProxyError('Overloaded', reason);
    this.buffer.space.deps.count('refused');
    this.source.cancel(error);
    this.error(error);
  }

  private finish(body: Body): void {
    const { done } = this;
    this.done = null;
    // The source refers to this collector until the exchange ends, so the collector must not keep the chunks in memory.
    this.chunks = [];
    done?.(body);
  }

  private discard(): void {
    this.done = null;
    this.chunks = [];
    this.held.release();
    this.buffers?.release();
    this.cancelDeadline?.();
    this.disk?.file.release();
  }
}
