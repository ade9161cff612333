// The worker's ends of streamed bodies (messages.ts), as web streams.

import { AsyncResource } from 'node:async_hooks';
import type { BodyMessage, Post } from './messages.ts';

interface Incoming {
  readonly controller: ReadableByteStreamController;
  /** Settles the pull that waits for a chunk. */
  arrived: () => void;
}

interface Outgoing {
  readonly reader: ReadableStreamDefaultReader<unknown>;
  /** The stream's `pull` runs in the context of its call, which has the trace. */
  readonly context: AsyncResource;
  readonly ended: (error: unknown) => void;
}

/** The reason for a cancelled body. Code that still writes to it fails with this, which is not its fault. */
export const unread = new DOMException('nobody reads the rest of the body', 'AbortError');

export class Bodies {
  private readonly post: Post;
  private readonly incoming = new Map<number, Incoming>();
  private readonly outgoing = new Map<number, Outgoing>();

  constructor(post: Post) {
    this.post = post;
  }

  /** Nothing is pulled until the stream is read. */
  read(id: number): ReadableStream<Uint8Array> {
    return new ReadableStream(
      {
        type: 'bytes',
        start: (controller) => void this.incoming.set(id, { controller, arrived: () => {} }),
        pull: () =>
          new Promise((resolve) => {
            const incoming = this.incoming.get(id);
            if (incoming !== undefined) incoming.arrived = resolve;
            this.post({ type: 'pull', id });
          }),
        cancel: () => {
          if (this.incoming.delete(id)) this.post({ type: 'cancel', id });
        },
      },
      { highWaterMark: 0 },
    );
  }

  /** Sends the stream as it is pulled. `ended` gets the stream's error, or null. Throws if the stream is locked. */
  write(id: number, stream: ReadableStream<unknown>, ended: (error: unknown) => void): void {
    this.outgoing.set(id, { reader: stream.getReader(), context: new AsyncResource('Body'), ended });
  }

  /** Ends both bodies with this id. Any remaining reader gets `reason`. */
  close(id: number, reason: () => unknown): void {
    const incoming = this.incoming.get(id);
    if (this.incoming.delete(id)) incoming?.controller.error(reason());
    this.cancel(id);
  }

  receive(message: BodyMessage): void {
    const { id } = message;
    if (message.type === 'pull') return void this.sendNext(id);
    if (message.type === 'cancel') return this.cancel(id);
    const incoming = this.incoming.get(id);
    if (incoming === undefined) return;
    const { controller } = incoming;
    if (message.type === 'end') this.incoming.delete(id);
    if (message.type === 'chunk') controller.enqueue(message.data);
    else if (message.error !== '') controller.error(new TypeError(`the body is incomplete: ${message.error}`));
    else {
      controller.close();
      // A reader that supplied its own buffer waits for this.
      controller.byobRequest?.respond(0);
    }
    incoming.arrived();
  }

  private async sendNext(id: number): Promise<void> {
    const outgoing = this.outgoing.get(id);
    if (outgoing === undefined) return;
    try {
      const { done, value } = await outgoing.context.runInAsyncScope(() => outgoing.reader.read());
      if (!this.outgoing.has(id)) return;
      if (done) return this.end(id, outgoing, null);
      const data = bytesOf(value);
      this.post({ type: 'chunk', id, data }, [data.buffer]);
    } catch (error) {
      if (this.outgoing.has(id)) this.end(id, outgoing, error ?? new Error('the stream failed'));
    }
  }

  private end(id: number, { ended }: Outgoing, error: unknown): void {
    this.outgoing.delete(id);
    this.post({ type: 'end', id, error: error === null ? '' : 'the stream of the function failed' });
    ended(error);
  }

  private cancel(id: number): void {
    const outgoing = this.outgoing.get(id);
    if (outgoing === undefined) return;
    this.outgoing.delete(id);
    // The stream may already have failed, and there is nobody left to report that to.
    outgoing.reader.cancel(unread).catch(() => {});
    outgoing.ended(null);
  }
}

const encoder = new TextEncoder();

/** Always returns a copy. The standard does not allow strings, but they are accepted because users enqueue them. */
export function bytesOf(chunk: unknown): Uint8Array<ArrayBuffer> {
  if (typeof chunk === 'string') return encoder.encode(chunk);
  if (ArrayBuffer.isView(chunk)) return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength).slice();
  if (chunk instanceof ArrayBuffer) return new Uint8Array(chunk.slice(0));
  throw new TypeError('a chunk of a body must be bytes or a string');
}
