// Sends the requests of one worker's `fetch`. The worker has no network of its own, so each request is
// sent here and passes the connect policy. Connections belong to the worker and close with it.

import type { ClientRequest, IncomingMessage } from 'node:http';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import type { WorkerBodies } from './bodies.ts';
import { idleSlack, type TimeLimits } from './call.ts';
import { type FunctionNetwork, describeFailure } from './network.ts';
import type { FetchMessage, ToWorker } from './worker/messages.ts';

const maxOpen = 4096;
/** These headers describe the connection or the framing, which the function does not control. */
const notForwarded =
  /^(connection|content-length|expect|host|keep-alive|proxy-connection|te|trailer|transfer-encoding|upgrade)$/;
const withoutBody: ReadonlySet<number> = new Set([204, 205, 304]);

export interface BrokerDeps {
  readonly network: FunctionNetwork;
  /** Each request has the time limits of a call. */
  readonly limits: () => TimeLimits;
  readonly bodies: WorkerBodies;
  readonly post: (message: ToWorker) => void;
}

export class FetchBroker implements Disposable {
  private readonly deps: BrokerDeps;
  private readonly open = new Map<number, ClientRequest>();

  constructor(deps: BrokerDeps) {
    this.deps = deps;
  }

  send(message: FetchMessage): void {
    const { id, body } = message;
    const source = body === true ? this.deps.bodies.take(id, message.length) : body;
    try {
      this.follow(message, this.requestOf(message), source);
    } catch (error) {
      this.fail(id, error);
    }
  }

  abort(id: number): void {
    this.open.get(id)?.destroy(new Error('aborted'));
  }

  [Symbol.dispose](): void {
    for (const id of this.open.keys()) this.abort(id);
    this.deps.network.outbound.close();
  }

  private requestOf({ method, url: text, headers: fields, body, length }: FetchMessage): ClientRequest {
    if (this.open.size >= maxOpen) throw new Error(`${maxOpen} requests are open; read or cancel their responses`);
    const url = new URL(text);
    if (!/^https?:$/.test(url.protocol)) throw new Error(`${url.protocol} is not supported; use http: or https:`);
    const headers: Record<string, string> = { accept: '*/*', 'user-agent': 'easegress' };
    for (let i = 0; i + 1 < fields.length; i += 2) {
      const name = String(fields[i]).toLowerCase();
      if (!notForwarded.test(name)) headers[name] = String(fields[i + 1]);
    }
    const bytes = body === true ? length : (body?.length ?? 0);
    if (bytes === -1) headers['transfer-encoding'] = 'chunked';
    else if (body !== null || (method !== 'GET' && method !== 'HEAD')) headers['content-length'] = String(bytes);
    const { outbound, lookup, dnsNameOf } = this.deps.network;
    return outbound.open(url, { method, headers, lookup }, dnsNameOf(url.hostname));
  }

  private follow({ id, method }: FetchMessage, request: ClientRequest, source: Body | Uint8Array | null): void {
    const { bodies, post, limits } = this.deps;
    const { timeout, streamIdleTimeout } = limits();
    this.open.set(id, request);
    const expire = (): void => void request.destroy(new Error('the time limit of the function is over'));
    let timer = startTimer(expire, timeout);
    let answered = false;
    request.on('error', (error) => {
      if (!answered) this.fail(id, error);
      else bodies.close(id, error.message);
      answered = true;
    });
    request.on('close', () => {
      clearTimeout(timer);
      this.open.delete(id);
      if (!answered) this.fail(id, new Error('the connection closed without a response'));
    });
    request.on('response', (response) => {
      const { statusCode: status = 0, statusMessage: statusText = '', rawHeaders: headers } = response;
      if (status > 599) return void request.destroy(new Error(`the status ${status} is invalid`));
      answered = true;
      const empty = method === 'HEAD' || withoutBody.has(status);
      // Node's parser refuses a response that has both this header and a transfer coding.
      const declaredLength = Number(response.headers['content-length']);
      const length = Number.isSafeInteger(declaredLength) ? declaredLength : -1;
      post({ type: 'fetched', id, answer: { status, statusText, headers, body: empty ? null : true, length } });
      if (empty) response.resume();
      else bodies.push(id, bodyOf(response));
      if (empty || streamIdleTimeout === undefined) return;
      clearTimeout(timer);
      timer = startTimer(expire, Math.max(timeout, streamIdleTimeout * idleSlack));
      response.on('data', () => timer.refresh());
    });
    if (source === null || source instanceof Uint8Array) request.end(source);
    else upload(source, request);
  }

  private fail(id: number, error: unknown): void {
    this.deps.bodies.close(id, 'the request has failed');
    this.deps.post({ type: 'fetchFailed', id, ...describeFailure(error) });
  }
}

function upload(source: Body, request: ClientRequest): void {
  request.on('drain', () => source.resume());
  request.on('close', () => source.cancel(null));
  source.start({
    chunk(data) {
      if (!request.write(data)) source.pause();
    },
    end: () => void request.end(),
    error: (cause) => void request.destroy(cause),
  });
}

function bodyOf(response: IncomingMessage): Body {
  return {
    length: -1,
    start(sink) {
      response.on('data', (data: Buffer) => sink.chunk(data));
      response.on('end', () => sink.end(null));
      response.on('error', (error) => sink.error(new ProxyError('UpstreamReset', error.message)));
    },
    pause: () => void response.pause(),
    resume: () => void response.resume(),
    cancel: () => void response.destroy(),
  };
}
