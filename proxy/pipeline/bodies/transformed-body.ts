// Bodies that pass through a transform: a function per chunk, or a Node stream.

import type { Transform } from 'node:stream';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { validTrailers } from './content-fields.ts';

/** Changes a body chunk by chunk. Create one per body if it keeps state between chunks. */
export interface ChunkTransform {
  /** Returns what to forward instead of `data`, which must not be modified. An empty buffer forwards nothing. */
  chunk(data: Buffer): Buffer;
  /** Returns what is left at the end of the body. */
  end?(): Buffer;
}

/** Called when the body is read, which may never happen. */
export type MakeStream = () => Transform;

/** Error code when the transform fails: the client or the upstream sent an invalid body. */
export type TransformFault = 'BadRequest' | 'UpstreamProtocol';

abstract class TransformedBody extends BodyRelay {
  private readonly fault: TransformFault;

  constructor(source: Body, fault: TransformFault) {
    super(source);
    this.fault = fault;
  }

  override get length(): number {
    return -1;
  }

  protected failed(error: unknown): void {
    const reason = messageOf(error);
    this.breakOff(new ProxyError(this.fault, `cannot transform the body: ${reason}`, { cause: error }));
  }
}

export class ChunkwiseBody extends TransformedBody {
  private readonly transform: ChunkTransform;

  constructor(source: Body, transform: ChunkTransform, fault: TransformFault) {
    super(source, fault);
    this.transform = transform;
  }

  override chunk(data: Buffer): void {
    if (this.over) return;
    let changed: Buffer;
    try {
      changed = this.transform.chunk(data);
    } catch (error) {
      return this.failed(error);
    }
    if (changed.length > 0) this.sink?.chunk(changed);
  }

  override end(trailers: HeaderList | null): void {
    if (this.over) return;
    let rest: Buffer | undefined;
    try {
      rest = this.transform.end?.();
    } catch (error) {
      return this.failed(error);
    }
    if (rest !== undefined && rest.length > 0) this.sink?.chunk(rest);
    super.end(validTrailers(trailers));
  }
}

export class StreamedBody extends TransformedBody {
  private readonly make: MakeStream;
  private stream: Transform | null = null;
  /** The source has ended. The stream may still have output. */
  private ended = false;
  private trailers: HeaderList | null = null;
  private paused = false;

  constructor(source: Body, make: MakeStream, fault: TransformFault) {
    super(source, fault);
    this.make = make;
  }

  override start(sink: BodySink): void {
    this.sink = sink;
    let stream: Transform;
    try {
      stream = this.make();
    } catch (error) {
      return this.failed(error);
    }
    this.stream = stream;
    stream.on('error', (error) => this.failed(error));
    stream.on('end', () => super.end(validTrailers(this.trailers)));
    stream.on('close', () => this.failed('the stream was closed before its end'));
    stream.on('drain', () => {
      if (!this.ended && !this.over) this.source.resume();
    });
    stream.on('data', (data: Buffer) => super.chunk(data));
    if (this.paused) stream.pause();
    this.source.start(this);
  }

  /** The source is paused once the buffers of the stream are full. */
  override pause(): void {
    this.paused = true;
    this.stream?.pause();
  }

  override resume(): void {
    this.paused = false;
    this.stream?.resume();
  }

  override cancel(cause: ProxyError | null): void {
    super.cancel(cause);
    this.stream?.destroy();
  }

  override chunk(data: Buffer): void {
    if (!this.over && this.stream?.write(data) === false) this.source.pause();
  }

  override end(trailers: HeaderList | null): void {
    this.ended = true;
    this.trailers = trailers;
    if (!this.over) this.stream?.end();
  }

  override error(cause: ProxyError): void {
    super.error(cause);
    this.stream?.destroy();
  }

  protected override failed(error: unknown): void {
    super.failed(error);
    this.stream?.destroy();
  }
}
