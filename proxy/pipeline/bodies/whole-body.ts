// Buffers a body for filters that need all of it (a signature, a template, a schema). Reads at most 4 MiB, as Easegress
// does, and puts the bytes back, so that later nodes and the upstream see an unread body. Everything else streams.

import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { digestFields } from './content-fields.ts';
import type { PipelineRequest, PipelineResponse } from '../filter.ts';

export const maxWholeBody = 4 * 1024 * 1024;

export type WholeBodyDone = (error: ProxyError | null, data: Buffer) => void;

/** A body over the limit fails with PayloadTooLarge (413). `done` is called once, possibly before this returns. */
export function wholeRequest(request: PipelineRequest, done: WholeBodyDone, limit: number = maxWholeBody): void {
  whole(request, limit, done);
}

/** A body over the limit fails with UpstreamTooLarge (500). The data after a 101 is not a body and is left alone. */
export function wholeResponse(response: PipelineResponse, done: WholeBodyDone, limit: number = maxWholeBody): void {
  if (response.status === 101) return done(null, empty);
  whole(response, limit, (error, data) => {
    const tooLarge = error !== null && error.code === 'PayloadTooLarge';
    done(tooLarge ? new ProxyError('UpstreamTooLarge', error.detail) : error, data);
  });
}

/** Also removes the fields that described the old body. The length is set when the request is sent. */
export function replaceRequestBody(request: PipelineRequest, data: Buffer): void {
  replaceBody(request, data, fieldsOfBody);
}

/** Like replaceRequestBody(), for a response. A 206 becomes a full response. A 101 keeps its tunnel. */
export function replaceResponseBody(response: PipelineResponse, data: Buffer): void {
  if (response.status === 101) return;
  replaceBody(response, data, fieldsOfResponseBody);
  if (response.status !== 206) return;
  response.status = 200;
  response.reason = '';
}

/** RFC 9110 6.6.2, 8.4 and 8.6. */
const fieldsOfBody = ['content-encoding', 'content-length', 'trailer', ...digestFields];

/** RFC 9110 8.8 and 14. */
const fieldsOfResponseBody = [...fieldsOfBody, 'etag', 'last-modified', 'accept-ranges', 'content-range'] as const;

function replaceBody(message: PipelineRequest | PipelineResponse, data: Buffer, fields: readonly string[]): void {
  message.body?.cancel(null);
  message.body = data.length === 0 ? null : new BufferBody(data);
  for (const name of fields) message.headers.delete(name);
}

function whole(message: PipelineRequest | PipelineResponse, limit: number, done: WholeBodyDone): void {
  const { body } = message;
  if (body === null) {
    done(null, empty);
    return;
  }
  // Detach the body, so that nothing else uses it while it is read.
  const pending = 'status' in message ? new PendingBody(body.length, inUse) : null;
  message.body = pending;
  const giveUp = readWhole(body, limit, (error, data, trailers) => {
    if (pending !== null) pending.giveUp = null;
    message.body = error === null ? new BufferBody(data, trailers) : new BrokenBody(body.length, error);
    done(error, data);
  });
  if (pending !== null && message.body === pending) pending.giveUp = giveUp;
}

const inUse = new ProxyError('FilterFailed', 'a filter was still reading the body');

/**
 * Replaces a body that is no longer available, because it was already sent or reading it failed. Starting it yields the
 * error, so that no later filter mistakes a partial or missing body for the whole.
 */
export class BrokenBody implements Body {
  readonly length: number;
  private readonly cause: ProxyError;

  constructor(length: number, cause: ProxyError) {
    this.length = length;
    this.cause = cause;
  }

  start(sink: BodySink): void {
    sink.error(this.cause);
  }

  pause(): void {}
  resume(): void {}
  cancel(): void {}
}

/** Stands in for a response body while it is read, so that ending the request still cancels the upstream read. */
class PendingBody extends BrokenBody {
  giveUp: ((cause: ProxyError) => void) | null = null;

  override cancel(cause: ProxyError | null = null): void {
    this.giveUp?.(cause ?? inUse);
  }
}

const empty = Buffer.alloc(0);
