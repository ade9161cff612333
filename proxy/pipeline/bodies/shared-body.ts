// One body for several messages. Branches that run at the same time each have a copy of the request, but a stream can only
// be read once. When the first of them reads its body, the whole stream is buffered, up to 4 MiB, and all read the buffer.

import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { BodyRelay, noBody } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { CopiedBody } from '#proxy/protocols/exchange/repeatable-body.ts';
import { maxWholeBody } from './whole-body.ts';

/** The error code for a request body or a response body over 4 MiB. */
export type TooLong = 'PayloadTooLarge' | 'UpstreamTooLarge';

/** Returns a body for a copy of `message`. The message itself gets one that reads from the same buffer. */
export function shareBody(message: { body: Body | null }, tooLong: TooLong): Body | null {
  const { body } = message;
  if (body === null) return null;
  if (body instanceof BufferBody) return body.copy();
  const shared = body instanceof SharedBody ? body : new SharedBody(new Whole(body, tooLong));
  message.body = shared;
  return shared.share();
}

/** Belongs to one message. */
class SharedBody extends CopiedBody {
  readonly length: number;
  private readonly whole: Whole;
  private left = false;

  constructor(whole: Whole) {
    super();
    this.length = whole.length;
    this.whole = whole;
    whole.messages++;
  }

  get repeatable(): boolean {
    return !this.left;
  }

  share(): SharedBody {
    return new SharedBody(this.whole);
  }

  copy(): Body {
    return new SharedCopy(this.whole);
  }

  release(): void {}

  override cancel(cause: ProxyError | null): void {
    super.cancel(cause);
    if (this.left) return;
    this.left = true;
    this.whole.leave(cause);
  }
}

/** Buffers the source when it is first read. */
class Whole {
  readonly length: number;
  /** How many messages still have this body. */
  messages = 0;
  private readonly source: Body;
  private readonly tooLong: TooLong;
  private readers: SharedCopy[] | null = null;
  private data: BufferBody | null = null;
  private failure: ProxyError | null = null;

  constructor(source: Body, tooLong: TooLong) {
    this.length = source.length;
    this.source = source;
    this.tooLong = tooLong;
  }

  read(reader: SharedCopy): void {
    if (this.failure !== null) return reader.error(this.failure);
    if (this.data !== null) return reader.take(this.data.copy());
    if (this.readers !== null) {
      this.readers.push(reader);
      return;
    }
    this.readers = [reader];
    readWhole(this.source, maxWholeBody, (error, data, trailers) => {
      if (error === null) this.data = new BufferBody(data, trailers);
      else this.failure = error.code === 'PayloadTooLarge' ? new ProxyError(this.tooLong, error.detail) : error;
      const readers = this.readers ?? [];
      this.readers = [];
      for (const each of readers) this.read(each);
    });
  }

  /** Called when a message releases its body. The source is cancelled when no message is left. */
  leave(cause: ProxyError | null): void {
    if (--this.messages > 0 || this.data !== null || this.failure !== null) return;
    this.failure = cause ?? new ProxyError('Internal', 'the body was abandoned');
    this.source.cancel(cause);
  }
}

class SharedCopy extends BodyRelay {
  private readonly whole: Whole;
  private paused = false;

  constructor(whole: Whole) {
    super(noBody);
    this.whole = whole;
  }

  override get length(): number {
    return this.whole.length;
  }

  override start(sink: BodySink): void {
    this.sink = sink;
    this.whole.read(this);
  }

  override pause(): void {
    this.paused = true;
    super.pause();
  }

  override resume(): void {
    this.paused = false;
    super.resume();
  }

  take(data: Body): void {
    if (this.over) return;
    this.source = data;
    if (this.paused) data.pause();
    data.start(this);
  }
}
