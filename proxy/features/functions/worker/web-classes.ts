// `Request` and `Response` as functions see them. Node's classes build a stream, a signal and a header list for every
// instance, which costs more than the rest of a call. These classes keep their arguments and build Node's object only
// on demand. Every member that they do not define is forwarded to it.

import { lengthOf, unknownLength, withLength } from './body-lengths.ts';
import type { Answer, CallMessage } from './messages.ts';

const NodeRequest = Request;
const NodeResponse = Response;
type BodyInit = ConstructorParameters<typeof Response>[0];
export type RequestInput = ConstructorParameters<typeof Request>[0];

const built = Symbol('built');
const decoder = new TextDecoder();

export interface RequestParts {
  readonly message: CallMessage;
  signal(): AbortSignal;
  /** Only called if the body has to be pulled. */
  stream(): ReadableStream<Uint8Array>;
}

class IncomingRequest {
  readonly #parts: RequestParts;
  #headers: Headers | null = null;
  #built: Request | null = null;
  #used = false;

  constructor(parts: RequestParts) {
    this.#parts = parts;
  }

  get method(): string {
    return this.#parts.message.method;
  }

  get url(): string {
    return new URL(this.#parts.message.url).href;
  }

  get signal(): AbortSignal {
    return this.#parts.signal();
  }

  get headers(): Headers {
    if (this.#headers !== null) return this.#headers;
    const fields = this.#parts.message.headers.split('\n');
    this.#headers = new Headers();
    for (let i = 0; i + 1 < fields.length; i += 2) this.#headers.append(fields[i] as string, fields[i + 1] as string);
    return this.#headers;
  }

  text(): Promise<string> {
    const { body } = this.#parts.message;
    if (this.#built !== null || this.#used || !(body instanceof Uint8Array)) return this[built]().text();
    this.#used = true;
    return Promise.resolve(decoder.decode(body));
  }

  async json(): Promise<unknown> {
    return JSON.parse(await this.text());
  }

  [built](): Request {
    if (this.#built === null) {
      const { method, url, body } = this.#parts.message;
      const content = body === true ? this.#parts.stream() : body;
      // A function that forwards its request passes the server's redirects on to the client.
      const redirect = 'manual';
      this.#built = new NodeRequest(url, { method, body: content, signal: this.signal, duplex: 'half', redirect });
      if (body !== true) withLength(this.#built.body, 'inMemory');
      if (this.#used) void this.#built.arrayBuffer();
    }
    // The function may have changed the headers since.
    const { headers } = this.#built;
    for (const name of Array.from(headers.keys())) headers.delete(name);
    for (const [name, value] of this.headers) headers.append(name, value);
    return this.#built;
  }
}

class FunctionRequest extends NodeRequest {
  constructor(input: RequestInput, init?: RequestInit) {
    const [source, options] = nodeArguments(input instanceof IncomingRequest ? input[built]() : input, init);
    const length = lengthOf(options?.body ?? (source instanceof NodeRequest ? source.body : null));
    super(source, options);
    withLength(this.body, length);
  }
}

/** Rewrites arguments that Cloudflare Workers accept but Node does not. */
function nodeArguments(input: RequestInput, init: RequestInit | undefined): [RequestInput, RequestInit | undefined] {
  if (init?.body instanceof ReadableStream && init.duplex === undefined) return [input, { ...init, duplex: 'half' }];
  if (!(input instanceof NodeRequest) || init?.body !== null || !/^(GET|HEAD)$/i.test(init.method ?? '')) {
    return [input, init];
  }
  const { url, headers, redirect, signal } = input;
  return [url, init instanceof NodeRequest ? init : { headers, redirect, signal, ...init }];
}

const token = /^[\w!#$%&'*+.^`|~-]+$/;
const plainValue = /^[!-~](?:[ -~]*[!-~])?$/;
const withoutBody: ReadonlySet<number> = new Set([204, 205, 304]);

class FunctionResponse {
  /** Undefined if only Node's object knows the body. */
  readonly #body: string | Uint8Array<ArrayBuffer> | null | undefined;
  readonly #status: number = 200;
  readonly #fields: string[] = [];
  #built: Response | null = null;

  constructor(given: BodyInit = null, init?: ResponseInit) {
    const body = given === '' && withoutBody.has(init?.status ?? 200) ? null : given;
    if (typeof body === 'string' || body === null) this.#body = body;
    else if (body instanceof Uint8Array) this.#body = new Uint8Array(body);
    else if (body instanceof ArrayBuffer) this.#body = new Uint8Array(body.slice(0));
    const fields = this.#body === undefined ? null : plainFields(init, body !== null);
    if (fields === null) {
      this.#built = nodeResponse(body, init);
      return;
    }
    this.#status = init?.status ?? 200;
    this.#fields = typeof body === 'string' ? withType(fields, 'text/plain;charset=UTF-8') : fields;
  }

  static json(value: unknown, init?: ResponseInit): FunctionResponse {
    const text = JSON.stringify(value) as string | undefined;
    if (text === undefined) throw new TypeError('Value is not JSON serializable');
    const response = new FunctionResponse(text, init);
    const typed = init?.headers !== undefined && new Headers(init.headers).has('content-type');
    if (typed) return response;
    if (response.#built === null) response.#fields[response.#fields.length - 1] = 'application/json';
    else response.#built.headers.set('content-type', 'application/json');
    return response;
  }

  /** Unlike Node's, it accepts a relative URL. */
  static redirect(url: string | URL, status = 302): FunctionResponse {
    if (![301, 302, 303, 307, 308].includes(status)) throw new RangeError(`Invalid status code ${status}`);
    const location = URL.parse(url)?.href ?? String(url).replace(/[^!-~]+/g, encodeURIComponent);
    return new FunctionResponse(null, { status, headers: { location } });
  }

  /** Null if Node's object has to be read. */
  static answerOf(response: object): Answer | null {
    if (!(#body in response) || response.#body === undefined) return null;
    const [body, own] = [response.#body, response.#built];
    if (own !== null && (own.bodyUsed || own.body?.locked === true)) return null;
    const head = own === null ? { status: response.#status, statusText: '', headers: response.#fields } : headOf(own);
    const { status, statusText } = head;
    const headers = typeof body === 'string' ? withoutCoding(head.headers) : head.headers;
    return { status, statusText, headers, body, length: unknownLength };
  }

  get status(): number {
    return this.#built?.status ?? this.#status;
  }

  [built](): Response {
    return (this.#built ??= nodeResponse(this.#body, { status: this.#status, headers: pairsOf(this.#fields) }));
  }
}

export function installWebClasses(): void {
  forward(IncomingRequest.prototype, NodeRequest.prototype);
  forward(FunctionResponse.prototype, NodeResponse.prototype);
  Object.setPrototypeOf(FunctionResponse, NodeResponse);
  Object.defineProperty(IncomingRequest, 'name', { value: 'Request' });
  Object.defineProperty(Headers.prototype, 'getAll', { value: getAll, configurable: true, writable: true });
  replaceGlobal('Request', FunctionRequest, NodeRequest);
  replaceGlobal('Response', FunctionResponse, NodeResponse);
}

export function incomingRequest(parts: RequestParts): Request {
  // It has all members of a Request once they are forwarded.
  return new IncomingRequest(parts) as unknown as Request;
}

export interface ReadResponse {
  readonly answer: Answer;
  /** The body that has to be pulled. */
  readonly stream: ReadableStream<unknown> | null;
}

/** Reads a function's result; null if it is not a response. */
export function readResponse(result: unknown): ReadResponse | Promise<ReadResponse> | null {
  if (!(result instanceof NodeResponse)) return null;
  const answer = FunctionResponse.answerOf(result);
  if (answer !== null) return { answer, stream: null };
  if (result.type === 'error') return null;
  if (result.bodyUsed) throw new TypeError('the body of the response has been read already; return a clone');
  const head = { ...headOf(result), length: unknownLength };
  const stream = result.body;
  if (stream === null) return { answer: { ...head, body: null }, stream };
  const length = lengthOf(stream);
  if (length !== 'inMemory') return { answer: { ...head, body: true, length }, stream };
  return result.arrayBuffer().then((bytes) => ({ answer: { ...head, body: new Uint8Array(bytes) }, stream: null }));
}

export function pairsOf(fields: readonly string[]): [string, string][] {
  return Array.from({ length: fields.length / 2 }, (_, i) => [fields[2 * i] ?? '', fields[2 * i + 1] ?? '']);
}

function nodeResponse(body: BodyInit, init: ResponseInit | undefined): Response {
  const response = new NodeResponse(body, init);
  withLength(response.body, lengthOf(body));
  return response;
}

/** Text is never compressed. Code for Cloudflare Workers sets the header to ask the platform for compression. */
function withoutCoding(fields: readonly string[]): readonly string[] {
  const at = fields.findIndex((text, i) => i % 2 === 0 && text.length === 16 && /^content-encoding$/i.test(text));
  return at !== -1 && /^(gzip|br)$/.test(fields[at + 1] ?? '') ? fields.toSpliced(at, 2) : fields;
}

/** The Cloudflare Workers predecessor of `getSetCookie`. */
function getAll(this: Headers, name: string): string[] {
  if (name.toLowerCase() !== 'set-cookie') throw new TypeError('`getAll` only accepts Set-Cookie; use `get`');
  return this.getSetCookie();
}

function headOf({ status, statusText, headers }: Response): Omit<Answer, 'body' | 'length'> {
  return { status, statusText, headers: [...headers].flat() };
}

/** The headers of an `init` that is valid and needs no conversion; otherwise null. */
function plainFields(init: ResponseInit | undefined, hasBody: boolean): string[] | null {
  if (init === undefined) return [];
  if (!isPlain(init) || init.statusText !== undefined) return null;
  const { status = 200, headers = {} } = init;
  if (!Number.isInteger(status) || status < 200 || status > 599 || !isPlain(headers)) return null;
  if (hasBody && withoutBody.has(status)) return null;
  const fields: string[] = [];
  for (const [name, value] of Object.entries(headers)) {
    if (typeof value !== 'string' || !token.test(name) || !plainValue.test(value)) return null;
    fields.push(name, value);
  }
  return fields;
}

function isPlain(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function withType(fields: string[], type: string): string[] {
  if (!fields.some((text, i) => i % 2 === 0 && text.toLowerCase() === 'content-type'))
    fields.push('content-type', type);
  return fields;
}

function forward(own: object, node: object): void {
  type Lazy = { [built](): object };
  for (const name of Reflect.ownKeys(node)) {
    const { get, value } = Reflect.getOwnPropertyDescriptor(node, name) as { get?: () => unknown; value?: unknown };
    if (Object.hasOwn(own, name)) continue;
    if (get !== undefined) {
      Object.defineProperty(own, name, {
        configurable: true,
        get(this: Lazy) {
          return get.call(this[built]());
        },
      });
    } else if (typeof value === 'function') {
      Object.defineProperty(own, name, {
        configurable: true,
        writable: true,
        value(this: Lazy, ...values: unknown[]): unknown {
          return Reflect.apply(value, this[built](), values);
        },
      });
    }
  }
  Object.setPrototypeOf(own, node);
}

/** Node's own instances, such as clones, count as instances of the replacement, but not of its subclasses. */
function replaceGlobal(name: string, replacement: object, node: object): void {
  const isInstance = Function.prototype[Symbol.hasInstance];
  Object.defineProperty(replacement, 'name', { value: name });
  Object.defineProperty(replacement, Symbol.hasInstance, {
    value(this: object, value: unknown): boolean {
      return isInstance.call(this === replacement ? node : this, value);
    },
  });
  Object.defineProperty(globalThis, name, { value: replacement, configurable: true, writable: true });
}
