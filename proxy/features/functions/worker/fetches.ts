// A function's `fetch`. The worker has no network access: the main thread sends every request, including each redirect
// hop, and applies the connect policy (../fetch-broker.ts). Redirects and content codings follow the Fetch standard.

import type { Bodies } from './bodies.ts';
import { lengthOf, unknownLength, withLength } from './body-lengths.ts';
import type { Answer, Post, ToWorker } from './messages.ts';
import { passTraceOn } from './trace.ts';
import { pairsOf, type RequestInput } from './web-classes.ts';

type Outcome = Extract<ToWorker, { type: 'fetched' | 'fetchFailed' }>;

interface Hop {
  readonly url: URL;
  readonly method: string;
  readonly headers: Headers;
  readonly body: Uint8Array<ArrayBuffer> | ReadableStream<unknown> | null;
}

const NodeResponse = Response;
const nodeFetch = fetch;
const maxRedirects = 20;
/** A stream with a `Content-Length` up to this size is buffered, so that it can be resent after a redirect. */
const maxBufferedBytes = 1024 * 1024;
const redirects: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const codings = new Map<string, ConstructorParameters<typeof DecompressionStream>[0]>([
  ['gzip', 'gzip'],
  ['x-gzip', 'gzip'],
  ['deflate', 'deflate'],
  ['br', 'brotli'],
]);

export class Fetches {
  private readonly post: Post;
  private readonly bodies: Bodies;
  private readonly waiting = new Map<number, (outcome: Outcome) => void>();
  /** The response body retains its request, whose signal follows the caller's only while it is alive. */
  private readonly requests = new WeakMap<object, Request>();
  private lastId = 0;

  constructor(post: Post, bodies: Bodies) {
    this.post = post;
    this.bodies = bodies;
  }

  async fetch(input: RequestInput, init?: RequestInit): Promise<Response> {
    const request = new Request(input, init);
    if (request.url.startsWith('data:')) return nodeFetch(request.url);
    const { method, redirect } = request;
    const headers = new Headers(request.headers);
    passTraceOn(headers);
    if (request.cache === 'no-store' || request.cache === 'no-cache') {
      for (const name of ['cache-control', 'pragma']) if (!headers.has(name)) headers.set(name, 'no-cache');
    }
    const isShort = Number(headers.get('content-length') ?? Infinity) <= maxBufferedBytes;
    // Even an iterable, such as a Node.js stream, is sent with its length.
    const isWhole = (init?.body ?? null) !== null && !(init?.body instanceof ReadableStream);
    const buffers = request.body !== null && (isShort || isWhole || lengthOf(request.body) === 'inMemory');
    const body = buffers ? new Uint8Array(await request.arrayBuffer()) : request.body;
    let hop: Hop = { url: new URL(request.url), method, headers, body };
    for (let followed = 0; ; followed++) {
      const response = await this.send(hop, request);
      const location = redirects.has(response.status) ? response.headers.get('location') : null;
      if (location === null || redirect === 'manual') return withUrl(response, hop.url.href, followed > 0);
      await response.body?.cancel();
      if (redirect === 'error') throw failed('unexpected redirect');
      if (followed === maxRedirects) throw failed(`more than ${maxRedirects} redirects`);
      hop = redirected(hop, response.status, location);
    }
  }

  receive(outcome: Outcome): void {
    this.waiting.get(outcome.id)?.(outcome);
  }

  private async send({ url, method, headers, body }: Hop, request: Request): Promise<Response> {
    const { signal } = request;
    signal.throwIfAborted();
    const id = --this.lastId;
    const { promise, resolve } = Promise.withResolvers<Outcome | null>();
    this.waiting.set(id, resolve);
    const abort = (): void => {
      this.post({ type: 'abortFetch', id });
      this.bodies.close(id, () => signal.reason);
      resolve(null);
    };
    signal.addEventListener('abort', abort, { once: true });
    const streams = body instanceof ReadableStream;
    const known = lengthOf(body);
    const length = known === 'inMemory' ? unknownLength : known;
    if (streams) this.bodies.write(id, body, () => {});
    const fields = [...headers].flat();
    this.post({ type: 'fetch', id, method, url: url.href, headers: fields, body: streams ? true : body, length });
    const outcome = await promise;
    this.waiting.delete(id);
    if (outcome === null) throw signal.reason;
    if (outcome.type === 'fetchFailed') throw failed(outcome.message, outcome.code);
    return this.responseOf(id, outcome.answer, request);
  }

  private responseOf(id: number, answer: Answer, request: Request): Response {
    const { status, statusText, headers: fields, body, length } = answer;
    const headers = new Headers(pairsOf(fields));
    if (body === null) return new NodeResponse(null, { status, statusText, headers });
    let stream = withLength(this.bodies.read(id), length);
    this.requests.set(stream, request);
    const coding = codings.get(headers.get('content-encoding')?.toLowerCase() ?? '');
    if (coding !== undefined) {
      stream = stream.pipeThrough(new DecompressionStream(coding) as TransformStream<Uint8Array, Uint8Array>);
      // The function may return this response, whose headers must then describe the decoded body.
      for (const name of ['content-encoding', 'content-length']) headers.delete(name);
    }
    return new NodeResponse(stream, { status, statusText, headers });
  }
}

/** Node has no way to construct a response with these members. */
function withUrl(response: Response, url: string, wasRedirected: boolean): Response {
  const clone = (): Response => withUrl(NodeResponse.prototype.clone.call(response), url, wasRedirected);
  return Object.defineProperties(response, {
    url: { value: url.replace(/#.*/s, '') },
    redirected: { value: wasRedirected },
    clone: { value: clone, configurable: true, writable: true },
  });
}

function redirected(from: Hop, status: number, location: string): Hop {
  const url = URL.parse(location, from.url.href);
  if (url === null) throw failed('a redirect to an invalid URL');
  const headers = new Headers(from.headers);
  if (url.origin !== from.url.origin) {
    for (const name of ['authorization', 'cookie', 'proxy-authorization']) headers.delete(name);
  }
  if ((status === 303 && from.method !== 'HEAD') || (status < 303 && from.method === 'POST')) {
    for (const name of ['encoding', 'language', 'location', 'type']) headers.delete(`content-${name}`);
    return { url, method: 'GET', headers, body: null };
  }
  if (from.body instanceof ReadableStream) throw failed('a redirect cannot repeat a streamed body');
  return { ...from, url, headers };
}

/** The same shape as the errors of Node's `fetch`. */
function failed(message: string, code = ''): TypeError {
  return new TypeError('fetch failed', { cause: Object.assign(new Error(message), code === '' ? {} : { code }) });
}
