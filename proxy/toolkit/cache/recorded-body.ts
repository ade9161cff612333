// A response body that is recorded for the cache while its client reads it. The recording runs at the pace of the
// server, so a slow client does not delay others that wait for the same response. If the body turns out to be too
// large, the recording is abandoned and the client's back-pressure applies again.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';
import { hasRoomFor } from './stored-body.ts';

export interface BodyRecorder {
  /** Called once, unless the source is cancelled. */
  recorded(outcome: Buffer | 'broken' | 'unsuitable'): void;
  /** The client has left during the recording, which continues. */
  abandoned(): void;
}

export class RecordedBody implements Body, BodySink {
  readonly length: number;
  private readonly source: Body;
  private readonly limit: number;
  private readonly recorder: BodyRecorder;
  private readonly held = holdBytes(this);
  private recording: PieceList | null = new PieceList();
  /** Data that the client has not read yet; null once it has cancelled or finished. */
  private backlog: PieceList | null = new PieceList();
  private sink: BodySink | null = null;
  /** How the source has ended. V8 would allocate a callback here in the old generation, and keep the request alive. */
  private ending: { readonly trailers: HeaderList | null } | ProxyError | null = null;
  private paused = false;
  private sourcePaused = false;
  private delivering = false;

  constructor(source: Body, limit: number, recorder: BodyRecorder) {
    this.source = source;
    this.length = source.length;
    this.limit = limit;
    this.recorder = recorder;
  }

  // ── for the client ──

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
    if (this.backlog === null) return;
    this.backlog = null;
    if (this.recording !== null) this.recorder.abandoned();
    this.deliver();
  }

  // ── from the server ──

  chunk(data: Buffer): void {
    this.backlog?.add(data);
    if (this.recording !== null) {
      this.recording.add(data);
      if (this.recording.bytes > this.limit || !hasRoomFor(data.length)) this.stop('unsuitable');
    }
    this.deliver();
  }

  end(trailers: HeaderList | null): void {
    this.ending = { trailers };
    if (this.recording !== null) this.stop(trailers === null ? Buffer.concat(this.recording.list) : 'unsuitable');
    this.deliver();
  }

  error(cause: ProxyError): void {
    this.ending = cause;
    this.giveUp();
  }

  /** Ends the recording. The source is cancelled if there is no client either. */
  giveUp(): void {
    if (this.recording !== null) this.stop('broken');
    this.deliver();
  }

  private stop(outcome: Parameters<BodyRecorder['recorded']>[0]): void {
    this.recording = null;
    this.recorder.recorded(outcome);
  }

  private deliver(): void {
    if (this.delivering) return;
    this.delivering = true;
    const { sink } = this;
    if (sink !== null) {
      while (!this.paused && this.backlog !== null && this.backlog.bytes > 0) sink.chunk(this.backlog.take());
      if (this.ending !== null && this.backlog?.bytes === 0) {
        this.backlog = null;
        if (this.ending instanceof ProxyError) sink.error(this.ending);
        else sink.end(this.ending.trailers);
      }
    }
    this.delivering = false;
    this.regulate();
  }

  private regulate(): void {
    const kept = this.recording ?? this.backlog;
    if (kept === null) {
      this.held.release();
      if (this.ending === null) this.source.cancel(null);
      return;
    }
    this.held.add(kept.bytes - this.held.bytes);
    const isBehind = this.recording === null && kept.bytes > 0;
    if (this.ending !== null || isBehind === this.sourcePaused) return;
    this.sourcePaused = isBehind;
    if (isBehind) this.source.pause();
    else this.source.resume();
  }
}

class PieceList {
  readonly list: Buffer[] = [];
  bytes = 0;
  private readonly pieces = new Pieces();

  add(data: Buffer): void {
    this.pieces.add(this.list, data);
    this.bytes += data.length;
  }

  /** The list must not be empty. */
  take(): Buffer {
    const data = this.list.shift() as Buffer;
    this.bytes -= data.length;
    return data;
  }
}
