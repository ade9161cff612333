// Recognises requests that start or cancel an asynchronous call, and responds to them.

import { randomUUID } from 'node:crypto';
import { setRequestHeader } from '#proxy/protocols/exchange/copies.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, rejection } from '#proxy/pipeline/answers.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { wholeRequest } from '#proxy/pipeline/bodies/whole-body.ts';
import { maxAsyncBodyBytes } from './async-run.ts';
import { answerFailure } from '../client-call.ts';
import { failures } from '../failures.ts';
import type { Gate } from '../gate.ts';
import type { HeldFunction } from '../registry.ts';
import type { PoolResult } from '#proxy/toolkit/pools/pool-call.ts';

type AsyncResult = PoolResult | 'accepted';

export interface AsyncCallContext {
  readonly gate: Gate;
  readonly held: HeldFunction;
}

const callId = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
/** RFC 7240 4.1. */
const preference = /(?:^|,)\s*respond-async\s*(?:;[^,]*)?(?=,|$)/gi;

export function asksAsync({ headers, tunnel }: PipelineRequest): boolean {
  if (tunnel !== null) return false;
  if (headers.has('x-callback-url')) return true;
  return headers.has('prefer') && headers.getAll('prefer').join(',').search(preference) !== -1;
}

/** The id of the call that the request cancels, or null. */
export function cancelledBy(request: PipelineRequest): string | null {
  const id = request.method === 'DELETE' ? request.headers.get('x-call-id')?.toLowerCase() : undefined;
  return id !== undefined && callId.test(id) ? id : null;
}

export function cancelCall(ctx: RequestContext, { gate, held }: AsyncCallContext, id: string): AsyncResult {
  if (held.cancel(id)) return accepted(ctx, id);
  const error = gate.error('PoolFull', `too many calls of ${gate.state.title} are being cancelled`);
  return answerFailure(ctx, { error, retryAfter: '2' });
}

export function acceptCall(
  ctx: RequestContext,
  { gate, held }: AsyncCallContext,
  request: PipelineRequest,
): ResultOrToken<AsyncResult> {
  const sent = request.headers.get('x-callback-url');
  const callback = sent === undefined ? null : allowedCallback(sent, gate.spec.async.callbackUrls);
  if (sent !== undefined && callback === null) {
    return refuse(ctx, gate, 400, 'X-Callback-Url is not a URL below one of `async.callbackUrls` of the function');
  }
  const turn = ctx.defer<AsyncResult>();
  const queue = (body: Buffer): AsyncResult => {
    const current = gate.current;
    if (current === null || current.spec.stopped) {
      gate.count('refused');
      return answerFailure(ctx, current === null ? failures.removed({ gate }) : failures.stopped({ gate }));
    }
    const id = randomUUID();
    const full = held.openQueue().add(current, { id, head: headOf(request, id), body, callback });
    if (full === null) return accepted(ctx, id);
    gate.count('refused');
    gate.state.troubles.note('overloaded', full);
    return answerFailure(ctx, { error: gate.error('PoolFull', full), retryAfter: '1' });
  };
  wholeRequest(
    request,
    (error, body) => {
      if (ctx.aborted !== null) return;
      if (error === null) turn.complete(queue(body));
      else if (error.code !== 'PayloadTooLarge') turn.complete(answerFailure(ctx, { error }));
      else turn.complete(refuse(ctx, gate, 413, 'the body of an asynchronous call may have 1 MiB at most'));
    },
    maxAsyncBodyBytes,
  );
  return turn;
}

/** The URL that will be called, with dot segments resolved. */
function allowedCallback(text: string, prefixes: readonly string[]): string | null {
  const url = URL.parse(text);
  // Servers disagree on whether an encoded slash separates segments.
  if (url === null || url.username !== '' || url.password !== '' || /%2f|%5c|\/\.\.;/i.test(url.pathname)) return null;
  const isAllowed = prefixes.some((prefix) => {
    const { origin, pathname } = new URL(prefix);
    const folder = pathname.endsWith('/') ? pathname : `${pathname}/`;
    return url.origin === origin && /^https?:$/.test(url.protocol) && `${url.pathname}/`.startsWith(folder);
  });
  return isAllowed ? url.href : null;
}

/** A function that passes its headers on must not start further asynchronous calls by accident. */
function headOf({ method, target, authority, scheme, headers: all }: PipelineRequest, id: string) {
  const headers = all.clone();
  const preferences = all
    .getAll('prefer')
    .join(',')
    .replaceAll(preference, '')
    .replace(/^[\s,]+/, '');
  for (const name of ['x-callback-url', 'prefer', 'expect', 'grpc-timeout']) headers.delete(name);
  if (preferences !== '') headers.append('Prefer', preferences);
  setRequestHeader(headers, 'X-Call-Id', id);
  return { method, target, authority, scheme, headers };
}

function accepted(ctx: RequestContext, id: string): AsyncResult {
  answerWith(ctx, 202, '', HeaderList.of(['X-Call-Id', id]));
  ctx.addTag(`call ${id}`);
  return 'accepted';
}

function refuse(ctx: RequestContext, gate: Gate, status: number, reason: string): AsyncResult {
  gate.count('refused');
  answerWith(ctx, status, `${reason}\n`, HeaderList.of(['Content-Type', 'text/plain; charset=utf-8']));
  ctx.fail(rejection(gate.scope, status, reason));
  return 'clientError';
}
