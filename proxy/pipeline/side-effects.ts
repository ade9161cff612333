// What filters have done for a request that may be routed again, as after a `rewrite` in a snippet. Filters that both
// routes share run again, so that they can judge the new path. These records keep them from counting, charging or sending
// the request a second time. Requests on other routes have no such records.

import { createHash } from 'node:crypto';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { shareBody } from './bodies/shared-body.ts';
import { maxWholeBody } from './bodies/whole-body.ts';
import type { SideEffect, PipelineRequest, PipelineResponse, RequestContext, SideEffectRecords } from './filter.ts';

interface SentCall {
  readonly result: string;
  readonly response: PipelineResponse | null;
  readonly failure: ProxyError | null;
}

interface RecordedEffect extends SideEffect {
  call: SentCall | null;
}

export const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

export class SideEffects implements SideEffectRecords {
  readonly responseHooks: ((response: PipelineResponse) => void)[] = [];
  private readonly records = new Map<string, RecordedEffect>();
  /** How often the current route has asked for each key, because a flow may do the same thing twice on purpose. */
  private readonly uses = new Map<string, number>();
  private readonly callsInProgress = new Map<RequestContext, RecordedEffect>();

  of(key: string): RecordedEffect {
    const use = this.uses.get(key) ?? 0;
    this.uses.set(key, use + 1);
    return getOrInsert(this.records, `${use} ${key}`, () => ({ isDone: false, call: null }));
  }

  /**
   * Call this before a node sends the active request of `ctx`. If an earlier route has sent the same unsafe request, this
   * restores the response and returns the result. Any other request is sent, because its server may judge the new path.
   */
  replayCall(ctx: RequestContext, node: string): string | null {
    const { request } = ctx;
    const digest = request === null || safeMethods.has(request.method) ? null : digestOf(request);
    if (digest === null) return null;
    const effect = this.of(`${node} ${ctx.namespace} ${digest}`);
    const { call } = effect;
    if (call === null) {
      this.callsInProgress.set(ctx, effect);
      return null;
    }
    ctx.response = call.response && copyOf(call.response);
    if (call.failure !== null) ctx.fail(call.failure);
    return call.result;
  }

  /** Call this when any node of `ctx` has ended. */
  recordCall(ctx: RequestContext, result: string): void {
    const effect = this.callsInProgress.get(ctx);
    if (effect === undefined) return;
    this.callsInProgress.delete(ctx);
    const { response, failure, aborted } = ctx;
    if (aborted !== null || (response !== null && mustStream(response))) return;
    effect.call = { result, response: response && copyOf(response), failure: result === '' ? null : failure };
  }

  leaveRoute(): void {
    this.uses.clear();
  }

  /** No further route follows. */
  release(): void {
    for (const { call } of this.records.values()) call?.response?.body?.cancel(null);
    this.records.clear();
  }
}

/** Null for a request whose body is a stream, which cannot be compared. */
function digestOf({ method, authority, target, headers, body }: PipelineRequest): string | null {
  if (body !== null && !(body instanceof BufferBody)) return null;
  const hash = createHash('sha256').update(JSON.stringify([method, authority, target, headers.names, headers.values]));
  body?.copy().start({ chunk: (data) => void hash.update(data), end() {}, error() {} });
  return hash.digest('base64');
}

/** A body that has a copy is buffered when it is read, which would hold up a stream and fail a download. */
function mustStream({ headers, body }: PipelineResponse): boolean {
  if (body === null) return false;
  if (body.length !== -1) return body.length > maxWholeBody;
  return !/[/+](?:json|xml|plain)\s*(?:;|$)/i.test(headers.get('content-type') ?? '');
}

function copyOf(response: PipelineResponse): PipelineResponse {
  return { ...response, headers: response.headers.clone(), body: shareBody(response, 'UpstreamTooLarge') };
}
