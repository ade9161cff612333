// One attempt of an asynchronous call. It reads the response, because no client does.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, RequestHead, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';
import type { Failure } from '../failures.ts';
import type { Gate } from '../gate.ts';
import { Invocation } from '../invocation.ts';

/** Maximum size of a request body, and of a result, in bytes. */
export const maxAsyncBodyBytes = 1024 * 1024;

export interface AsyncRequest {
  readonly id: string;
  readonly head: RequestHead;
  readonly body: Buffer;
  /** Null = none. */
  readonly callback: string | null;
}

export interface AsyncResult {
  readonly status: number;
  /** Only the headers that describe the body. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  /** A one-word reason for receivers if this result did not come from the function, otherwise ``. */
  readonly fault: string;
  /** The reason in more detail, for the log. */
  readonly detail: string;
  /** The function has not run. */
  readonly isUnsent: boolean;
}

const empty = Buffer.alloc(0);

export function resultOfFailure({ error, reason, isUnsent }: Failure): AsyncResult {
  const fault = reason ?? 'connection';
  return { status: error.status, headers: {}, body: empty, fault, detail: error.message, isUnsent: isUnsent === true };
}

export class AsyncRun extends Invocation {
  readonly account = null;
  protected readonly hasClient = false;
  private readonly done: (result: AsyncResult) => void;
  private response: Body | null = null;

  constructor(gate: Gate, { head, body }: AsyncRequest, done: (result: AsyncResult) => void) {
    super(gate, { ...head, body: body.length === 0 ? null : new BufferBody(body), tunnel: null });
    this.done = done;
  }

  inform(): void {}

  cancel(cause: ProxyError): void {
    if (this.response === null) this.abandon(cause);
    else this.response.cancel(cause);
  }

  protected note(): void {}

  protected respond({ status, headers: fields }: ResponseHead, body: Body | null, failure: Failure | null): void {
    const headers = Object.fromEntries(
      fields.names.flatMap((name, i) => (describesBody.test(name) ? [[name, fields.values[i] ?? ''] as const] : [])),
    );
    const own = { fault: '', detail: `status ${status}`, isUnsent: false };
    const result = { ...(failure === null ? own : resultOfFailure(failure)), status, headers, body: empty };
    if (body === null) return this.done(result);
    const [chunks, pieces] = [[] as Buffer[], new Pieces()];
    let size = 0;
    this.response = body;
    body.start({
      // The rest of a long response is read too, because closing the connection could stop the function.
      chunk(data) {
        size += data.length;
        if (size <= maxAsyncBodyBytes) pieces.add(chunks, data);
      },
      end: () =>
        this.done(
          size > maxAsyncBodyBytes
            ? { ...result, headers: {}, fault: 'too_large' }
            : { ...result, body: Buffer.concat(chunks) },
        ),
      error: (error) => {
        const reason = error.code === 'UpstreamTimeout' ? 'timeout' : 'connection';
        this.done(resultOfFailure({ error, reason, trouble: null }));
      },
    });
  }

  protected fail(failure: Failure): void {
    this.done(resultOfFailure(failure));
  }
}

/** `ce-` headers are the attributes of a CloudEvent in binary mode. */
const describesBody = /^(?:content-(?:type|encoding|language)$|ce-)/i;
