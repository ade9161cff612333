// The two bodies of an HTTP tunnel as one stream of MQTT bytes, with back-pressure in both directions.

import { Duplex } from 'node:stream';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { closeCodes, frameOf, FrameReader, opcodes } from './frames.ts';

/** How long the client has to reply to the Close frame. */
const lingerMs = 5000;

export class WebSocketStream extends Duplex {
  /** The body of the 101 response. */
  readonly response: Body;
  private readonly tunnel: Body;
  private sink: BodySink | null = null;
  private isBlocked = false;
  /** Completes the write that the client has not read yet. */
  private written: (() => void) | null = null;
  /** Only the latest ping needs a reply (RFC 6455 5.5.3). */
  private pong: Buffer | null = null;
  private closeCode: number = closeCodes.normal;
  private inputEnded = false;

  /** `onOpen` is called when the response is on its way. Nothing may be written before. */
  constructor(tunnel: Body, onOpen: () => void) {
    super({ allowHalfOpen: false });
    this.tunnel = tunnel;
    this.response = {
      length: -1,
      start: (sink) => {
        this.sink = sink;
        onOpen();
        this.startReading();
      },
      pause: () => void (this.isBlocked = true),
      resume: () => this.unblock(),
      cancel: () => {
        this.sink = null;
        this.destroy();
      },
    };
  }

  override _read(): void {
    this.tunnel.resume();
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.sink?.chunk(
      frameOf(
        opcodes.binary,
        chunks.map(({ chunk }) => chunk),
      ),
    );
    if (this.isBlocked) this.written = done;
    else done();
  }

  override _final(done: () => void): void {
    this.sendClose();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (this.isBlocked) {
      this.sink?.error(new ProxyError('ClientAbort', 'the MQTT client does not read'));
      this.sink = null;
    }
    this.sendClose();
    // Further data from the client is discarded.
    this.tunnel.resume();
    const linger = setTimeout(() => this.tunnel.cancel(new ProxyError('ClientAbort', 'no Close frame')), lingerMs);
    linger.unref();
    done(error);
  }

  private startReading(): void {
    const frames = new FrameReader({
      data: (data) => {
        if (!this.destroyed && !this.push(data)) this.tunnel.pause();
      },
      ping: (payload) => {
        this.pong = frameOf(opcodes.pong, [payload]);
        if (!this.isBlocked) this.unblock();
      },
      close: (code) => {
        this.closeCode = code;
        this.endInput();
      },
    });
    this.tunnel.start({ chunk: (data) => frames.read(data), end: () => this.endInput(), error: () => this.destroy() });
  }

  private endInput(): void {
    if (this.inputEnded) return;
    this.inputEnded = true;
    this.push(null);
    // A paused stream only emits `end` after a read. Node's sockets make the same call.
    this.read(0);
  }

  private unblock(): void {
    const { pong, written } = this;
    this.isBlocked = false;
    this.pong = null;
    this.written = null;
    if (pong !== null) this.sink?.chunk(pong);
    written?.();
  }

  private sendClose(): void {
    const { sink, closeCode } = this;
    this.sink = null;
    sink?.chunk(frameOf(opcodes.close, [Buffer.of(closeCode >> 8, closeCode & 0xff)]));
    sink?.end(null);
  }
}
