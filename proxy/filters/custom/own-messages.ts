// The request and the response that custom filters get (public-types.ts), as views of the pipeline's own messages.

import { contentDecoders } from '#proxy/common/primitives/content-codings.ts';
import { asError, messageOf } from '#proxy/common/primitives/errors.ts';
import { normalizedPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import {
  type WholeBodyDone,
  replaceRequestBody,
  replaceResponseBody,
  wholeRequest,
  wholeResponse,
} from '#proxy/pipeline/bodies/whole-body.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { validToken } from '#proxy/protocols/http/chars.ts';
import { decodedBody } from '#proxy/toolkit/template/http/decoded-body.ts';
import { OwnFields, RequestFields } from './own-fields.ts';
import type { HeaderFields, Message, Request, Response } from './public-types.ts';

abstract class OwnMessage<M extends PipelineRequest | PipelineResponse> implements Message {
  readonly message: M;
  /** Why the body must not be sent on: a read has failed, and the filter has not replaced the body since. */
  readFailure: Error | null = null;
  /** The read in progress, during which the message has no usable body. */
  reading: Promise<Buffer> | null = null;
  protected fields: HeaderFields | null = null;

  constructor(message: M) {
    this.message = message;
  }

  abstract get headers(): HeaderFields;

  async bytes(): Promise<Uint8Array> {
    return await this.whole();
  }

  async text(): Promise<string> {
    return this.decoded(await this.whole()).toString();
  }

  setBody(body: string | Uint8Array): void {
    this.replace(bufferOf(body));
    this.readFailure = null;
  }

  protected abstract replace(data: Buffer): void;
  protected abstract read(done: WholeBodyDone): void;

  protected decoded(data: Buffer): Buffer {
    return decodedBody(this.message.headers, data);
  }

  private async whole(): Promise<Buffer> {
    try {
      return await (this.reading ??= new Promise((resolve, reject) => {
        this.read((error, data) => {
          this.readFailure = error;
          if (error === null) resolve(data);
          else reject(error);
        });
      }));
    } catch (error) {
      // The original error comes from the connection. Only a new error has the filter's own line in its stack.
      throw Object.assign(new Error(messageOf(error)), error);
    } finally {
      this.reading = null;
    }
  }
}

export class OwnRequest extends OwnMessage<PipelineRequest> implements Request {
  get headers(): HeaderFields {
    return (this.fields ??= new RequestFields(this.message));
  }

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

  protected replace(data: Buffer): void {
    replaceRequestBody(this.message, data);
  }

  protected read(done: WholeBodyDone): void {
    wholeRequest(this.message, done);
  }
}

export class OwnResponse extends OwnMessage<PipelineResponse> implements Response {
  get headers(): HeaderFields {
    return (this.fields ??= new OwnFields(this.message.headers));
  }

  get status(): number {
    return this.message.status;
  }

  set status(status: number) {
    if (status !== this.message.status) checkStatus(status);
    this.message.status = status;
    this.message.reason = '';
  }

  protected replace(data: Buffer): void {
    replaceResponseBody(this.message, data);
  }

  protected read(done: WholeBodyDone): void {
    wholeResponse(this.message, done);
  }
}

/**
 * The response in a function for `onResponse`. Every failed read counts, and a read fails unless it yields the whole
 * content, so that a filter which masks data never passes that data by accident.
 */
export class FinalResponse extends OwnResponse {
  private readonly method: string;
  /** Whether the filter has read the body of a response that describes content without sending it, as for HEAD. */
  private hasMissedContent = false;

  /** `method` is that of the request which the server has answered. */
  constructor(message: PipelineResponse, method: string) {
    super(message);
    this.method = method;
  }

  /** A filter that has read the empty body of a HEAD response cannot know the real length, so no length is sent. */
  protected override replace(data: Buffer): void {
    super.replace(this.hasMissedContent ? data.subarray(0, 0) : data);
  }

  protected override read(done: WholeBodyDone): void {
    const { status, headers, body } = this.message;
    this.hasMissedContent = body === null && this.method === 'HEAD';
    if (status !== 206 || isWholeRange(headers.get('content-range'))) return super.read(done);
    const reason = 'the response is only a part of the content (206); delete the header `Range` in `handle`';
    done(new ProxyError('FilterFailed', reason), Buffer.alloc(0));
  }

  protected override decoded(data: Buffer): Buffer {
    try {
      const coding = this.message.headers.joined('content-encoding').toLowerCase();
      if (data.length > 0 && coding !== '' && coding !== 'identity' && !contentDecoders.has(coding))
        throw new Error(
          `the body has the unknown encoding ${coding}; delete the header \`Accept-Encoding\` in \`handle\``,
        );
      return super.decoded(data);
    } catch (error) {
      this.readFailure = asError(error);
      throw error;
    }
  }
}

function isWholeRange(contentRange = ''): boolean {
  const [, last, size] = /^bytes 0-(\d+)\/(\d+)$/.exec(contentRange) ?? [];
  return Number(last) + 1 === Number(size);
}

export function checkStatus(status: number): void {
  if (!Number.isInteger(status) || status < 200 || status > 599)
    throw new RangeError(`\`status\` must be an integer from 200 to 599, not ${String(status)}`);
}

export function bufferOf(body: string | Uint8Array): Buffer {
  if (typeof body === 'string') return Buffer.from(body);
  if (ArrayBuffer.isView(body)) return Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  throw new TypeError('a body must be a string or a Uint8Array; for JSON, use JSON.stringify()');
}
