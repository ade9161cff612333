// One request to a function, from its arrival until it is answered or times out. A call waits in its revision's queue
// and is then assigned to a worker. It can return to the queue as long as the worker has not started it.

import {
  coldStartHeader,
  failureHeader,
  revisionHeader,
  runnerFailures,
  type FunctionContent,
  type RunnerFailure,
} from '#proxy/common/contract/units/function-unit.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Body, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import type { WorkerBody } from './bodies.ts';
import type { Answer, CallMessage } from './worker/messages.ts';

export const revisionField = revisionHeader.toLowerCase();
const failureField = failureHeader.toLowerCase();
const coldStartField = coldStartHeader.toLowerCase();

export type CallOutcome = RunnerFailure | 'Answered';

export type TimeLimits = Pick<FunctionContent, 'timeout' | 'streamIdleTimeout'>;

/** Proxies enforce and report `streamIdleTimeout`. The runner waits this many times as long, in case its proxy is gone. */
export const idleSlack = 2;

/** The queue or worker that holds a call. */
export interface CallHolder {
  giveUp(call: Call, timedOut: boolean): void;
}

export class Call {
  /** Null if there is none. */
  readonly body: Buffer | Body | null;
  holder: CallHolder | null = null;
  /** Its id in the worker that holds it. */
  id = 0;
  /** It waited for a worker to start. */
  cold = false;
  /** True once the client is no longer waiting for a response. */
  answered = false;
  private readonly exchange: Exchange;
  private readonly count: (outcome: CallOutcome) => void;
  private readonly limits: TimeLimits;
  private timer: NodeJS.Timeout;
  private readonly deadline: number;

  constructor(
    exchange: Exchange,
    body: Buffer | Body | null,
    { limits, count }: { readonly limits: TimeLimits; readonly count: (outcome: CallOutcome) => void },
  ) {
    this.exchange = exchange;
    this.body = body;
    this.count = count;
    this.limits = limits;
    this.deadline = Date.now() + limits.timeout;
    this.timer = startTimer(expire, limits.timeout, this);
    exchange.onAbort = this.onAbort;
  }

  /** A field, for the reason given in runtime/request/request-run.ts. */
  private readonly onAbort = (): void => {
    this.answered = true;
    this.holder?.giveUp(this, false);
  };

  get requestId(): string {
    return this.exchange.head.headers.get('x-request-id') ?? '';
  }

  /** Whether the function can read the body. A `Request` with one of these methods cannot have a body. */
  get hasBody(): boolean {
    const { method } = this.exchange.head;
    return this.body !== null && method !== 'GET' && method !== 'HEAD';
  }

  message(): CallMessage {
    const { method, target, authority, headers: list } = this.exchange.head;
    const { names, values } = list;
    const host = authority === '' ? 'localhost' : authority;
    let headers = `host\n${host}\n`;
    for (let i = 0; i < names.length; i++) {
      const name = names[i] as string;
      if (!sameName(name, revisionField)) headers += `${name}\n${values[i]}\n`;
    }
    const scheme = list.get('x-forwarded-proto') === 'https' ? 'https' : 'http';
    const url = `${scheme}://${host}${target === '*' ? '/' : target}`;
    const body = !this.hasBody ? null : this.body instanceof Buffer ? new Uint8Array(this.body) : true;
    const length = this.body?.length ?? 0;
    return { type: 'call', id: this.id, method, url, headers, body, length, deadline: this.deadline };
  }

  /** `stream` replaces the body of the response. */
  answer({ status, statusText, headers: fields, body }: Answer, stream: WorkerBody | null): void {
    if (this.answered) return stream?.cancel();
    const headers = new HeaderList();
    for (let i = 0; i + 1 < fields.length; i += 2) {
      const name = fields[i] as string;
      // The function may pass on another function's response, whose marker headers do not apply to this call.
      if (!sameName(name, failureField) && !sameName(name, coldStartField))
        headers.append(name, fields[i + 1] as string);
    }
    if (this.cold) headers.append(coldStartHeader, 'true');
    const whole = body === null || body === true ? null : new BufferBody(bufferOf(body));
    this.answered = true;
    this.count('Answered');
    if (stream !== null) this.timeStream(stream);
    this.exchange.respond({ status, reason: statusText, headers }, stream ?? whole);
  }

  /** `detail` is sent to the client, so it must only concern its request. */
  fail(failure: RunnerFailure, detail = ''): void {
    if (this.answered) return;
    this.answered = true;
    this.count(failure);
    refuse(this.exchange, failure, detail);
  }

  end(): void {
    clearTimeout(this.timer);
    this.holder = null;
  }

  /** After the stream, `timeout` starts again for the work of `waitUntil`. */
  private timeStream(stream: WorkerBody): void {
    const { timeout, streamIdleTimeout } = this.limits;
    if (streamIdleTimeout === undefined) return;
    clearTimeout(this.timer);
    // A slow reader is not the function's fault.
    this.timer = startTimer(() => (stream.paused ? this.timer.refresh() : expire(this)), streamIdleTimeout * idleSlack);
    stream.onProgress = (isOver) => {
      if (!isOver) return void this.timer.refresh();
      clearTimeout(this.timer);
      if (this.holder !== null) this.timer = startTimer(expire, timeout, this);
    };
  }
}

export function refuse(exchange: Exchange, failure: RunnerFailure, detail = ''): void {
  const status = runnerFailures[failure];
  const headers = HeaderList.of([failureHeader, failure]);
  if (status === 503) headers.append('Retry-After', '1');
  if (detail !== '') headers.append('Content-Type', 'text/plain; charset=utf-8');
  exchange.respond({ status, reason: '', headers }, detail === '' ? null : new BufferBody(Buffer.from(`${detail}\n`)));
}

function expire(call: Call): void {
  call.holder?.giveUp(call, true);
  call.fail('Timeout');
}

function bufferOf(body: string | Uint8Array): Buffer {
  return typeof body === 'string' ? Buffer.from(body) : Buffer.from(body.buffer, body.byteOffset, body.length);
}
