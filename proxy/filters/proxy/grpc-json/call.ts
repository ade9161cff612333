// One JSON request to a pool with `grpcJson`. The pool gets an ordinary gRPC call, so its retries, breaker and outlier
// detection judge the gRPC status. The node ends when the whole response has been translated.
//
//   read the body ─▶ encode ─▶ call the pool ─▶ read the response ─▶ decode ─▶ respond
//                     ▲   ▼                                          ▲   ▼
//                   look up types                           look up the type of an Any

import type { DescMethod } from '@bufbuild/protobuf';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { grpcMessagesIn } from '#proxy/common/primitives/protobuf.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { maxTimerMs } from '#proxy/common/process/timers.ts';
import { maxWholeBody, wholeRequest } from '#proxy/pipeline/bodies/whole-body.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { FilterScope, HandleResult, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { translatedCallSlot } from '#proxy/pipeline/grpc-encoder.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { grpcMessageOf, grpcStatusOf, isGrpc, writeTimeout } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { grpcCode, grpcStatusIn, httpStatusOf } from '#proxy/protocols/exchange/outcome.ts';
import type { Mirror } from '#proxy/toolkit/pools/mirror-call.ts';
import { type CompiledPool, PoolCall, type PoolFailure, type PoolResult } from '#proxy/toolkit/pools/pool-call.ts';
import { UpstreamResponse, baseOf } from '#proxy/toolkit/pools/upstream-response.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import {
  checkRequest,
  copyMetadata,
  type Detail,
  detailsOf,
  errorBody,
  isStep,
  Refusal,
  serverErrorBody,
  timeoutOf,
} from './connect.ts';
import { maxJsonBytes } from './json-output.ts';
import { NoReflection } from './reflection.ts';
import { encodeRequest, parseBody } from './request-message.ts';
import { decodeResponse } from './response-message.ts';
import { type Asker, lookUpLimits, type TypeSource } from './type-source.ts';
import { MissingType, type Types } from './types.ts';

export interface JsonPool {
  readonly pool: CompiledPool;
  readonly source: TypeSource;
  readonly mirror: Mirror | undefined;
  readonly scope: FilterScope;
}

export class JsonCall extends PoolCall {
  private readonly source: TypeSource;
  private readonly mirror: Mirror | undefined;
  private readonly asker: Asker;
  private readonly request: PipelineRequest;
  private json: unknown;
  /** Null until the call is sent. */
  private sending: { readonly method: DescMethod; readonly metadata: HeaderList } | null = null;
  /** On the performance.now() clock: the client's deadline, the end of the time limit, and the deadline last sent. */
  private deadline: number | undefined;
  private limitEnd = Number.POSITIVE_INFINITY;
  private attemptEnd = Number.POSITIVE_INFINITY;
  private stopDeadline: (() => void) | null = null;
  private isOver = false;

  constructor(ctx: RequestContext, request: PipelineRequest, { pool, source, mirror, scope }: JsonPool) {
    super(ctx, pool, scope);
    this.source = source;
    this.mirror = mirror;
    this.asker = { ctx, pool, scope };
    this.request = request;
  }

  start(): HandleResult<PoolResult> {
    this.proceed(() => {
      checkRequest(this.request);
      this.startDeadline(timeoutOf(this.request.headers));
      wholeRequest(this.request, (error, data) => this.proceed(() => (error ? this.fail(error) : this.parse(data))));
    });
    return this.turn;
  }

  /** Called for each attempt. */
  sent(): void {
    const timeout = this.settings?.timeout || Number.POSITIVE_INFINITY;
    const end = Math.min(this.deadline ?? Number.POSITIVE_INFINITY, this.limitEnd);
    if (Math.min(timeout, end) === Number.POSITIVE_INFINITY) return;
    const now = performance.now();
    this.attemptEnd = Math.min(now + timeout, end);
    this.sending?.metadata.set('grpc-timeout', writeTimeout(this.attemptEnd - now));
  }

  override head(head: ResponseHead, body: Body | null): void {
    const { sending } = this;
    if (sending === null || (head.status !== 200 && !head.headers.has('grpc-status'))) {
      // This is the error page of a proxy or of a server without gRPC. Clients derive a code from its status.
      this.end();
      return super.head(head, body);
    }
    const limit = this.settings?.serverMaxBodySize || maxWholeBody;
    readWhole(body ?? new BufferBody([]), limit < 0 ? maxJsonBytes : limit, (error, data, trailers) => {
      if (error === null) this.proceed(() => this.translate(sending.method, head.headers, data, trailers));
      else this.error(error.code === 'PayloadTooLarge' ? tooLarge(error) : error);
    });
  }

  override error(cause: ProxyError): void {
    if (this.isOver) return;
    // grpc-go resets the stream at the deadline, and may be a little faster than the gateway's timer.
    const isLate = cause.code === 'UpstreamCancelled' && performance.now() > this.attemptEnd - 5;
    super.error(isLate ? new ProxyError('UpstreamTimeout', 'the server gave up at the deadline') : cause);
  }

  override aborted(cause: ProxyError): string {
    this.end();
    return this.sending === null ? this.failureOf(cause) : super.aborted(cause);
  }

  /** Most causes name servers, so only the access log has them. */
  protected override failureOf(cause: ProxyError): PoolFailure {
    this.end();
    const result = super.failureOf(cause);
    const { response } = this.ctx;
    if (response instanceof UpstreamResponse) {
      const { code, status } = cause;
      const isShown =
        cause instanceof NoReflection || code === 'PayloadTooLarge' || code === 'BadRequest' || status === 504;
      response.headers.set('Content-Type', 'application/json');
      response.body = new BufferBody(
        errorBody(grpcStatusOf(code, status), isShown ? cause.message : grpcMessageOf(code, status)),
      );
    }
    return result;
  }

  /** UNIMPLEMENTED is sent as 501, but is no failure of the server. */
  protected override resultOf(head: ResponseHead): PoolResult {
    return super.resultOf(head.status === 501 ? { ...head, status: httpStatusOf(head) } : head);
  }

  private get settings(): PoolHandle['content'] {
    return this.ctx.upstreamOf(this.asker.pool.upstream).content;
  }

  private startDeadline(ms: number | undefined): void {
    if (ms === undefined || ms > maxTimerMs) return;
    this.deadline = this.ctx.startedAt + ms;
    this.stopDeadline = this.asker.scope.timer(Math.max(1, Math.ceil(this.deadline - performance.now())), () =>
      this.fail(new ProxyError('DeadlineExceeded', 'the deadline of Connect-Timeout-Ms has passed')),
    );
  }

  private parse(data: Buffer): void {
    this.json = parseBody(data);
    const lookUp = this.source.ready(this.asker);
    if (lookUp === null) return this.encode();
    const { timeout, timeLimit } = this.settings ?? {};
    const maxMs = this.source.types instanceof ProxyError ? timeout || timeLimit : lookUpLimits.waitMs;
    this.after(lookUp, () => this.encode(), maxMs);
  }

  private encode(): void {
    const { source, asker } = this;
    const { types } = source;
    if (types instanceof ProxyError) return this.fail(types);
    const path = rawPathOf(this.request.target);
    let method: DescMethod;
    let message: Buffer;
    try {
      method = methodAt(types, path);
      message = encodeRequest(method.input, this.json, types);
    } catch (error) {
      const lookUp = error instanceof MissingType ? source.find(error.typeName, 'request', asker) : source.renew(asker);
      if (lookUp !== null) return this.after(lookUp, () => this.encode());
      if (error instanceof NoReflection) return this.fail(error);
      if (!(error instanceof Refusal || error instanceof MissingType)) throw error;
      const { status, logged } = error instanceof Refusal ? error : new Refusal(400, error.message);
      throw new Refusal(status, error.message + source.remark, logged + source.remark);
    }
    this.send(path, method, message);
  }

  private send(target: string, method: DescMethod, message: Buffer): void {
    const { ctx, request, deadline } = this;
    const headers = copyMetadata(request.headers);
    headers.append('content-type', 'application/grpc');
    headers.append('grpc-accept-encoding', 'identity');
    const timeLimit = this.settings?.timeLimit ?? 0;
    if (timeLimit > 0) this.limitEnd = performance.now() + timeLimit - ctx.waited;
    this.json = undefined;
    this.sending = { method, metadata: headers };
    const call = { ...request, target, headers, body: new BufferBody(message), tunnel: null, deadline, isUnary: true };
    this.mirror?.copy(call, ctx);
    this.startedAt = this.asker.scope.now();
    void this.begin(call);
  }

  private translate(method: DescMethod, fields: HeaderList, data: Buffer, trailers: HeaderList | null): void {
    const grpcStatus = grpcStatusIn(trailers ?? fields);
    if (grpcStatus === undefined) return this.error(invalid(isGrpc(fields) ? 'it has no status' : 'it is not gRPC'));
    if (grpcStatus !== 0) return this.translateError(grpcStatus, fields, trailers);
    let json: Buffer;
    try {
      const [message, ...more] = grpcMessagesIn(data);
      if (message === undefined || more.length > 0) throw new Error('it must have one message');
      json = decodeResponse(method.output, message, this.types);
    } catch (error) {
      const lookUp = error instanceof MissingType ? this.source.find(error.typeName, 'response', this.asker) : null;
      if (lookUp === null) return this.error(invalid(messageOf(error)));
      return this.after(lookUp, () => this.translate(method, fields, data, trailers));
    }
    this.respondWith(json, 0, fields, trailers);
  }

  /** A detail is also shown as JSON if its type can be found in time. */
  private translateError(grpcStatus: number, fields: HeaderList, trailers: HeaderList | null): void {
    const toJson = ({ type, value }: Detail): unknown => {
      try {
        return JSON.parse(String(decodeResponse(this.types.messageNamed(type), value, this.types)));
      } catch {
        return undefined;
      }
    };
    const respond = (): void =>
      this.respondWith(serverErrorBody(grpcStatus, trailers ?? fields, toJson), grpcStatus, fields, trailers);
    const lookUps = detailsOf(trailers ?? fields)
      .filter((detail) => toJson(detail) === undefined)
      .flatMap(({ type }) => this.source.find(type, 'response', this.asker) ?? []);
    if (lookUps.length === 0) respond();
    else this.after(Promise.all(lookUps), respond, lookUpLimits.waitMs);
  }

  /** Once a call has been sent, the source has types for good. */
  private get types(): Types {
    return this.source.types as Types;
  }

  private respondWith(json: Buffer, grpcStatus: number, fields: HeaderList, trailers: HeaderList | null): void {
    const headers = copyMetadata(fields);
    if (trailers !== null) copyMetadata(trailers, headers, 'trailer-');
    const judged = httpStatusOf({ status: 200, grpcStatus });
    const status = grpcStatus === grpcCode.unimplemented ? 501 : judged;
    // The record of a request only has the gRPC status of the client's own response.
    this.note(this.ctx.namespace === defaultNamespace ? status : judged, null);
    this.ctx.set(translatedCallSlot, { status, grpcStatus });
    this.end();
    headers.append('Content-Type', 'application/json');
    this.respond({ status, grpcStatus, reason: '', headers }, new BufferBody(json));
  }

  /** The flow goes on as if a server had refused the request, so that steps treat both alike. */
  private refuse({ status, message, logged }: Refusal): void {
    const { ctx } = this;
    const isInvalid = status === 400;
    // Only the body of a step depends on the client. A 404 for a wrong method would pass for a missing record.
    if (!isInvalid && isStep(this.request)) return this.fail(new ProxyError('FilterFailed', logged));
    const headers = HeaderList.of(['Content-Type', 'application/json']);
    if (status === 405) headers.append('Allow', 'POST');
    const body = new BufferBody(errorBody(isInvalid ? grpcCode.invalidArgument : grpcCode.unimplemented, message));
    ctx.addTag(`grpcJson has refused the call: ${logged}`);
    ctx.response = new UpstreamResponse({ status, reason: '', headers }, body, baseOf(ctx.response));
    this.end();
    this.turn.complete('');
  }

  private fail(error: ProxyError): void {
    if (this.sending === null) return this.turn.complete(this.failureOf(error));
    // The error of the cancelled response body must not be reported as well.
    this.end();
    this.call?.cancel(error);
    super.error(error);
  }

  /** Runs `next` when the look-up has ended, or after `maxMs`. */
  private after(lookUp: Promise<unknown>, next: () => void, maxMs?: number): void {
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const stopTimer = maxMs === undefined ? null : this.asker.scope.timer(maxMs, resolve);
    void Promise.race([lookUp, late]).then(() => {
      stopTimer?.();
      this.proceed(next);
    });
  }

  /** A connection may be on the call stack, and must not see an exception. */
  private proceed(next: () => void): void {
    if (this.isOver) return;
    try {
      next();
    } catch (error) {
      if (error instanceof Refusal) return this.refuse(error);
      this.end();
      this.turn.fail(error);
    }
  }

  private end(): void {
    this.isOver = true;
    this.stopDeadline?.();
  }
}

function methodAt({ methods, faults }: Types, path: string): DescMethod {
  const method = methods.get(path);
  if (method?.methodKind === 'unary') return method;
  if (method !== undefined) throw new Refusal(415, `${path} is a streaming method, which only gRPC clients can call`);
  const fault = faults.get(path);
  if (fault !== undefined) throw new NoReflection(fault);
  // The hint stays within the service, since the route may hide the others.
  const service = path.slice(0, path.lastIndexOf('/') + 1);
  const siblings = [...methods.keys()].flatMap((known) =>
    service.length > 1 && known.startsWith(service) ? [known.slice(service.length)] : [],
  );
  if (siblings.length === 0)
    throw new Refusal(404, 'there is no such gRPC service; the path must be `/package.Service/Method`');
  const similar = nearest(path.slice(service.length), siblings);
  throw new Refusal(404, `the service has no such method${similar === null ? '' : `; did you mean "${similar}"?`}`);
}

function invalid(reason: string): ProxyError {
  return new ProxyError('UpstreamProtocol', `cannot translate the gRPC response: ${reason}`);
}

function tooLarge({ message }: ProxyError): ProxyError {
  const remedy = { field: 'serverMaxBodySize', text: 'raise `serverMaxBodySize`' } as const;
  return new ProxyError('UpstreamTooLarge', { problem: `the gRPC response ${message}`, remedy });
}
