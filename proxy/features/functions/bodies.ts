// The main thread's ends of the bodies that stream to and from one worker (worker/messages.ts).

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { BodyMessage } from './worker/messages.ts';

type Post = (message: BodyMessage, transfer?: readonly ArrayBuffer[]) => void;

/** Bytes that a worker gets for one pull. */
const windowBytes = 64 * 1024;

interface Outgoing {
  readonly body: Body;
  started: boolean;
  credit: number;
}

export class WorkerBodies {
  private readonly post: Post;
  private readonly outgoing = new Map<number, Outgoing>();
  private readonly incoming = new Map<number, WorkerBody>();

  constructor(post: Post) {
    this.post = post;
  }

  /** The body is not started until the worker pulls, so its call can still go to another worker. */
  offer(id: number, body: Body): void {
    this.outgoing.set(id, { body, started: false, credit: 0 });
  }

  /** Forgets a body that was offered and never pulled. */
  withdraw(id: number): void {
    this.outgoing.delete(id);
  }

  /** Sends the first window immediately, so that a short body ends even if it is never read. */
  push(id: number, body: Body): void {
    this.offer(id, body);
    this.pull(id);
  }

  /** `length`: -1 = unknown. */
  take(id: number, length: number): WorkerBody {
    if (!Number.isSafeInteger(length) || length < -1) throw new RangeError('the length of a body is invalid');
    const body = new WorkerBody({ id, length }, this.post, () => this.incoming.delete(id));
    this.incoming.set(id, body);
    return body;
  }

  receive(message: BodyMessage): void {
    const { id } = message;
    if (message.type === 'pull') this.pull(id);
    else if (message.type === 'cancel') this.cancel(id);
    else if (message.type === 'chunk') this.incoming.get(id)?.chunk(Buffer.from(message.data.buffer));
    else this.incoming.get(id)?.end(message.error);
  }

  /** Aborts both bodies with this id, unless they are complete. */
  close(id: number, reason: string): void {
    this.incoming.get(id)?.end(reason);
    if (this.outgoing.has(id)) this.post({ type: 'end', id, error: reason });
    this.cancel(id);
  }

  private cancel(id: number): void {
    const outgoing = this.outgoing.get(id);
    this.outgoing.delete(id);
    outgoing?.body.cancel(null);
  }

  private pull(id: number): void {
    const outgoing = this.outgoing.get(id);
    if (outgoing === undefined) return this.post({ type: 'end', id, error: 'it is no longer available' });
    outgoing.credit = windowBytes;
    if (outgoing.started) return outgoing.body.resume();
    outgoing.started = true;
    const end = (error: string): void => {
      if (this.outgoing.delete(id)) this.post({ type: 'end', id, error });
    };
    outgoing.body.start({
      chunk: (chunk) => {
        // A byte stream refuses empty chunks.
        if (chunk.length === 0) return;
        const data = new Uint8Array(chunk);
        outgoing.credit -= data.length;
        this.post({ type: 'chunk', id, data }, [data.buffer]);
        if (outgoing.credit <= 0) outgoing.body.pause();
      },
      end: () => end(''),
      error: (cause) => end(cause.message),
    });
  }
}

/** Enforces the declared length, because a mismatch would corrupt the next message on the connection. */
export class WorkerBody implements Body {
  readonly length: number;
  /** Called when the worker is asked for a chunk, and when the body is over. */
  onProgress: ((isOver: boolean) => void) | null = null;
  paused = false;
  private received = 0;
  private readonly id: number;
  private readonly post: Post;
  private readonly forget: () => void;
  private sink: BodySink | null = null;
  private pulling = false;
  private over = false;

  constructor({ id, length }: { readonly id: number; readonly length: number }, post: Post, forget: () => void) {
    this.id = id;
    this.length = length;
    this.post = post;
    this.forget = forget;
  }

  start(sink: BodySink): void {
    this.sink = sink;
    if (this.over) sink.error(new ProxyError('Internal', 'the body ended before it was read'));
    this.pull();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.pull();
  }

  cancel(): void {
    if (this.over) return;
    this.over = true;
    this.forget();
    this.onProgress?.(true);
    this.post({ type: 'cancel', id: this.id });
  }

  chunk(data: Buffer): void {
    this.pulling = false;
    this.received += data.length;
    if (this.length !== -1 && this.received > this.length) return this.end('the body is longer than stated');
    if (data.length > 0) this.sink?.chunk(data);
    this.pull();
  }

  /** `reported`: `` = the body is complete. */
  end(reported: string): void {
    const error = reported === '' && this.received < this.length ? 'the body is shorter than stated' : reported;
    if (error !== '') {
      this.cancel();
      return this.sink?.error(new ProxyError('Internal', error));
    }
    this.over = true;
    this.forget();
    this.onProgress?.(true);
    this.sink?.end(null);
  }

  private pull(): void {
    if (this.paused || this.pulling || this.over || this.sink === null) return;
    this.pulling = true;
    this.onProgress?.(false);
    this.post({ type: 'pull', id: this.id });
  }
}
