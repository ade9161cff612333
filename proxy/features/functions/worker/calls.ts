// Calls the function and posts what it returns. A call is done when its response has been sent and the `waitUntil`
// promises have settled, or when the main thread reports a timeout.

import { unread, type Bodies } from './bodies.ts';
import { withLength } from './body-lengths.ts';
import { EventError } from './cloud-events.ts';
import { callWithEvents } from './event-calls.ts';
import { cell, type CallMessage, type Post, type WorkerData } from './messages.ts';
import { LocatedError, type Output } from './output.ts';
import { currentCall } from './trace.ts';
import { incomingRequest, readResponse, type ReadResponse, type RequestParts } from './web-classes.ts';

/** Gets a `Request`, or an event with `invoke: cloudevent`. */
export type Handler = (input: unknown, context: Context) => unknown;

interface CallDeps {
  readonly post: Post;
  readonly bodies: Bodies;
  readonly output: Output;
}

export class Calls {
  private readonly handler: Handler;
  private readonly data: WorkerData;
  private readonly deps: CallDeps;
  private readonly running = new Map<number, Call>();

  constructor(handler: Handler, data: WorkerData, deps: CallDeps) {
    this.handler = handler;
    this.data = data;
    this.deps = deps;
  }

  start(message: CallMessage): void {
    const { id } = message;
    // While this thread was busy, the main thread may have given the call to another worker.
    if (Atomics.compareExchange(this.data.cells, cell.claimed, id - 1, id) !== id - 1) return;
    const call = new Call(message, this.deps, this.running);
    this.running.set(id, call);
    void currentCall.run(call, () => this.run(call));
  }

  abort(id: number, timedOut: boolean): void {
    this.running.get(id)?.abort(timedOut);
  }

  private async run(call: Call): Promise<void> {
    const { handler, data } = this;
    const request = incomingRequest(call);
    const context = new Context(call, request, data);
    try {
      const result = await (data.invoke === 'http'
        ? handler(request, context)
        : callWithEvents(request, (event) => handler(event, context), { data, output: this.deps.output }));
      const response = readResponse(result);
      if (response === null) call.answerNothing(result);
      else call.answer(response instanceof Promise ? await response : response);
    } catch (error) {
      call.fail(error);
    }
  }
}

class Call implements RequestParts {
  readonly message: CallMessage;
  private readonly deps: CallDeps;
  private readonly running: Map<number, Call>;
  private controller: AbortController | null = null;
  /** Counts the response and each `waitUntil` promise. */
  private pending = 1;
  private aborted = false;

  constructor(message: CallMessage, deps: CallDeps, running: Map<number, Call>) {
    this.message = message;
    this.deps = deps;
    this.running = running;
  }

  get liveHeaders(): string {
    return this.running.has(this.message.id) ? this.message.headers : '';
  }

  signal(): AbortSignal {
    return (this.controller ??= new AbortController()).signal;
  }

  stream(): ReadableStream<Uint8Array> {
    return withLength(this.deps.bodies.read(this.message.id), this.message.length);
  }

  /** The first value, without building the request's `Headers`. */
  header(name: string): string {
    const fields = this.message.headers.split('\n');
    const index = fields.findIndex((text, i) => i % 2 === 0 && text.toLowerCase() === name);
    return index === -1 ? '' : (fields[index + 1] ?? '');
  }

  answer({ answer, stream }: ReadResponse): void {
    const { id } = this.message;
    if (this.aborted) {
      // There is nobody left to report a stream failure to.
      stream?.cancel(unread).catch(() => {});
      return this.settle();
    }
    if (stream !== null) this.deps.bodies.write(id, stream, (error) => this.settle(error));
    const done = stream === null && this.pending === 1;
    this.deps.post({ type: 'answer', id, answer, done });
    if (done) this.end();
    else if (stream === null) this.settle();
  }

  fail(error: unknown): void {
    const { id } = this.message;
    const refused = error instanceof EventError;
    const detail = refused ? error.message : '';
    this.deps.post({ type: 'failed', id, failure: refused ? error.failure : 'Threw', detail });
    // A function that passes its signal on fails with the signal's reason, which does not count as its fault.
    this.settle(refused || (this.aborted && error === this.signal().reason) ? null : (error ?? String(error)));
  }

  waitUntil(work: unknown): void {
    this.pending++;
    Promise.resolve(work).then(
      () => this.settle(),
      (error: unknown) => this.settle(error),
    );
  }

  abort(timedOut: boolean): void {
    const reason = timedOut
      ? new DOMException('the call has reached its time limit', 'TimeoutError')
      : new DOMException('the client has disconnected', 'AbortError');
    this.aborted = true;
    (this.controller ??= new AbortController()).abort(reason);
    this.deps.bodies.close(this.message.id, () => reason);
    if (timedOut) this.end();
  }

  answerNothing(result: unknown): void {
    const returned = result === undefined || result === null ? 'nothing' : `a value of type ${typeof result}`;
    this.deps.post({ type: 'failed', id: this.message.id, failure: 'NoResponse', detail: '' });
    const remedy = 'return `new Response(text)` or `Response.json(value)`';
    this.settle(new LocatedError(`the function returned ${returned}; ${remedy}`, 0));
  }

  private settle(error: unknown = null): void {
    if (error !== null) this.deps.output.error(error, this.header('x-request-id'));
    if (--this.pending === 0 && this.end()) this.deps.post({ type: 'done', id: this.message.id });
  }

  /** False if the call had ended already. */
  private end(): boolean {
    const { id, body } = this.message;
    if (body === true) this.deps.bodies.close(id, () => new TypeError('the call has ended before its body was read'));
    return this.running.delete(id);
  }
}

/** The second argument of a function; docs/guides/inline-functions.md describes it. */
class Context {
  readonly #call: Call;
  readonly request: Request;
  readonly name: string;
  readonly namespace: string;
  readonly revision: string;
  readonly deadline: number;
  readonly env = process.env;

  constructor(call: Call, request: Request, { name, namespace, revision }: WorkerData) {
    this.#call = call;
    this.request = request;
    this.name = name;
    this.namespace = namespace;
    this.revision = revision;
    this.deadline = call.message.deadline;
  }

  get requestId(): string {
    return this.#call.header('x-request-id');
  }

  get signal(): AbortSignal {
    return this.#call.signal();
  }

  /** Bound, so that it can be destructured. */
  get waitUntil(): (work: unknown) => void {
    return (work) => this.#call.waitUntil(work);
  }

  /** Code for Cloudflare Workers calls this. A function has no origin behind it, so an error still gives 500. */
  passThroughOnException(): void {}
}

/** Accepts a function, or an object whose method `fetch` takes the arguments that Cloudflare Workers and Hono expect. */
export function handlerOf({ default: exported }: { readonly default?: unknown }): Handler {
  if (typeof exported === 'function') return exported as Handler;
  const method = (exported as { readonly fetch?: unknown } | null | undefined)?.fetch;
  if (typeof method === 'function') return (input, context) => method.call(exported, input, context.env, context);
  throw new TypeError("the default export is not a function; write `export default (request) => new Response('hi')`");
}
