// The context that custom filters get (public-types.ts), as a view of the pipeline's own.

import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import {
  type WholeBodyDone,
  replaceRequestBody,
  replaceResponseBody,
  wholeRequest,
  wholeResponse,
} from '#proxy/pipeline/bodies/whole-body.ts';
import { normalizedPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { decodedBody } from '#proxy/toolkit/template/http/decoded-body.ts';
import { validToken } from '#proxy/protocols/http/chars.ts';
import type { Context, HeaderFields, Message, Request, Response } from './public-types.ts';

export class OwnContext implements Context {
  readonly request: Request;
  hasResponded = false;
  private readonly ctx: RequestContext;
  private readonly placed: (error: unknown) => Error;

  /** `placed` annotates an error with its source location. */
  constructor(ctx: RequestContext, request: PipelineRequest, placed: (error: unknown) => Error) {
    this.ctx = ctx;
    this.placed = placed;
    this.request = new OwnRequest(request);
  }

  get response(): Response | null {
    const { response } = this.ctx;
    return response === null ? null : new OwnResponse(response);
  }

  get clientAddress(): string {
    return this.ctx.realIp;
  }

  get requestId(): string {
    return this.ctx.requestId;
  }

  get traceId(): string {
    return this.ctx.trace?.traceId ?? '';
  }

  get sentTarget(): string {
    return this.ctx.sentTarget;
  }

  get claims(): Readonly<Record<string, unknown>> {
    return this.ctx.readClaims()?.parse() ?? {};
  }

  get data(): Record<string, unknown> {
    return this.ctx.data;
  }

  respond({ status = 200, headers = {}, body = '' }: Parameters<Context['respond']>[0]): 'responded' {
    checkStatus(status);
    const list = new HeaderList();
    for (const [name, value] of Object.entries(headers)) list.append(name, bytesOf(value));
    answerWith(this.ctx, status, bufferOf(body), list);
    this.hasResponded = true;
    return 'responded';
  }

  onResponse(change: (response: Response) => void): void {
    this.ctx.onResponse((response) => {
      try {
        const result: unknown = change(new OwnResponse(response));
        if (!(result instanceof Promise)) return;
        result.catch(() => undefined);
        throw new Error('a function for `onResponse` cannot be asynchronous');
      } catch (error) {
        throw this.placed(error);
      }
    });
  }

  /** A module in plain JavaScript can pass anything, and an object must not pass for a diagnosis. */
  tag(text: unknown): void {
    this.ctx.addTag(String(text));
  }
}

abstract class OwnMessage<M extends PipelineRequest | PipelineResponse> implements Message {
  protected readonly message: M;
  private fields: HeaderFields | null = null;

  constructor(message: M) {
    this.message = message;
  }

  get headers(): HeaderFields {
    return (this.fields ??= new OwnFields(this.message.headers));
  }

  bytes(): Promise<Uint8Array> {
    return this.whole();
  }

  async text(): Promise<string> {
    return decodedBody(this.message.headers, await this.whole()).toString();
  }

  abstract setBody(body: string | Uint8Array): void;
  protected abstract read(done: WholeBodyDone): void;

  private whole(): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.read((error, data) => (error === null ? resolve(data) : reject(error)));
    });
  }
}

class OwnRequest extends OwnMessage<PipelineRequest> implements Request {
  get method(): string {
    return this.message.method;
  }

  set method(method: string) {
    if (typeof method !== 'string' || !validToken(method))
      throw new TypeError(`\`method\` must be a word such as GET, not ${JSON.stringify(method)}`);
    this.message.method = method;
  }

  get target(): string {
    return this.message.target;
  }

  set target(target: string) {
    if (!/^\/[!-~]*$/.test(target))
      throw new TypeError('`target` must start with / and can only have visible ASCII; use encodeURI()');
    this.message.target = target;
  }

  get normalizedPath(): string {
    return normalizedPathOf(this.message.target);
  }

  get host(): string {
    return this.message.authority;
  }

  get scheme(): 'http' | 'https' {
    return this.message.scheme;
  }

  setBody(body: string | Uint8Array): void {
    replaceRequestBody(this.message, bufferOf(body));
  }

  protected read(done: WholeBodyDone): void {
    wholeRequest(this.message, done);
  }
}

class OwnResponse extends OwnMessage<PipelineResponse> implements Response {
  get status(): number {
    return this.message.status;
  }

  set status(status: number) {
    if (status !== this.message.status) checkStatus(status);
    this.message.status = status;
    this.message.reason = '';
  }

  setBody(body: string | Uint8Array): void {
    replaceResponseBody(this.message, bufferOf(body));
  }

  protected read(done: WholeBodyDone): void {
    wholeResponse(this.message, done);
  }
}

class OwnFields implements HeaderFields {
  private readonly list: HeaderList;

  constructor(list: HeaderList) {
    this.list = list;
  }

  get(name: string): string | undefined {
    const value = this.list.get(name.toLowerCase());
    return value === undefined ? undefined : decodeHeaderValue(value);
  }

  getAll(name: string): string[] {
    return this.list.getAll(name.toLowerCase()).map(decodeHeaderValue);
  }

  set(name: string, value: string): void {
    this.list.set(name, bytesOf(value));
  }

  append(name: string, value: string): void {
    this.list.append(name, bytesOf(value));
  }

  delete(name: string): void {
    this.list.delete(name.toLowerCase());
  }

  *[Symbol.iterator](): Generator<[string, string]> {
    for (const [index, name] of [...this.list.names].entries())
      yield [name, decodeHeaderValue(this.list.values[index] ?? '')];
  }
}

function checkStatus(status: number): void {
  if (!Number.isInteger(status) || status < 200 || status > 599)
    throw new RangeError(`\`status\` must be an integer from 200 to 599, not ${String(status)}`);
}

const notAscii = /[\u0080-\uffff]/;

/** Header lists have one character for each byte. JavaScript callers also pass numbers. */
function bytesOf(value: string | number): string {
  const text = String(value);
  return notAscii.test(text) ? Buffer.from(text).toString('latin1') : text;
}

function decodeHeaderValue(value: string): string {
  return notAscii.test(value) ? Buffer.from(value, 'latin1').toString() : value;
}

function bufferOf(body: string | Uint8Array): Buffer {
  if (typeof body === 'string') return Buffer.from(body);
  if (ArrayBuffer.isView(body)) return Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  throw new TypeError('a body must be a string or a Uint8Array; for JSON, use JSON.stringify()');
}
