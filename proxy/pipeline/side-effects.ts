// What filters have done for a request that may be routed again, as after a `rewrite` in a snippet. Filters that both
// routes share run again, so that they can judge the new path. These records keep them from counting, charging or sending
// the request a second time. Requests on other routes have no such records.

import { createHash } from 'node:crypto';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { RecordedBody } from './bodies/recorded-body.ts';
import type { Consumer } from './consumer-directory.ts';
import type { SideEffect, PipelineRequest, PipelineResponse, RequestContext, SideEffectRecords } from './filter.ts';

interface SentCall {
  readonly result: string;
  /** Without its body. */
  readonly response: PipelineResponse | null;
  readonly body: RecordedBody | null;
  readonly failure: ProxyError | null;
}

interface RecordedEffect extends SideEffect {
  call: SentCall | null;
}

export const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** Each request of the class `nginx` may be routed again, and few have a side effect, so collections are made on first use. */
export class SideEffects implements SideEffectRecords {
  readonly responseHooks: ((response: PipelineResponse) => void)[] = [];
  hasServerResponded = false;
  private consumers: Set<Consumer> | null = null;
  private queryKeys: Map<string, string> | null = null;
  private records: Map<string, RecordedEffect> | null = null;
  /** How often the current route has asked for each key, because a flow may do the same thing twice on purpose. */
  private uses: Map<string, number> | null = null;
  private callsInProgress: Map<RequestContext, RecordedEffect> | null = null;

  get countedConsumers(): Set<Consumer> {
    return (this.consumers ??= new Set());
  }

  get removedQueryKeys(): Map<string, string> {
    return (this.queryKeys ??= new Map());
  }

  of(key: string): RecordedEffect {
    const use = this.uses?.get(key) ?? 0;
    (this.uses ??= new Map()).set(key, use + 1);
    return (this.records ??= new Map<string, RecordedEffect>()).getOrInsertComputed(`${use} ${key}`, () => ({
      isDone: false,
      call: null,
    }));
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
    if (call === null || call.body?.isRepeatable === false) {
      call?.body?.release(null);
      effect.call = null;
      (this.callsInProgress ??= new Map()).set(ctx, effect);
      return null;
    }
    ctx.response = call.response && copyOf(call.response, call.body?.copy() ?? null);
    if (call.failure !== null) ctx.fail(call.failure);
    return call.result;
  }

  /** Call this when any node of `ctx` has ended. `result` is null if the node has thrown. */
  recordCall(ctx: RequestContext, result: string | null): void {
    const effect = this.callsInProgress?.get(ctx);
    if (effect === undefined) return;
    this.callsInProgress?.delete(ctx);
    const { response, failure, aborted } = ctx;
    if (result === null || aborted !== null) return;
    const body = response?.body ? new RecordedBody(response.body) : null;
    effect.call = {
      result,
      response: response && copyOf(response, null),
      body,
      failure: result === '' ? null : failure,
    };
    if (response !== null && body !== null) response.body = body.copy();
  }

  /** Call this when an edit has changed the servers of `upstream`. Requests to it are then sent again, not replayed. */
  forgetCallsTo(upstream: string): void {
    for (const effect of this.records?.values() ?? []) {
      if (effect.call?.response?.upstream?.name !== upstream) continue;
      effect.call.body?.release(null);
      effect.call = null;
    }
  }

  leaveRoute(): void {
    this.uses = null;
  }

  /** No further route follows. */
  release(): void {
    if (this.records === null) return;
    for (const { call } of this.records.values()) call?.body?.release(null);
    this.records = this.callsInProgress = null;
  }
}

/** Null for a request whose body is a stream, which cannot be compared. */
function digestOf({ method, authority, target, headers, body }: PipelineRequest): string | null {
  if (body !== null && !(body instanceof BufferBody)) return null;
  const hash = createHash('sha256').update(JSON.stringify([method, authority, target, headers.names, headers.values]));
  body?.copy().start({ chunk: (data) => void hash.update(data), end() {}, error() {} });
  return hash.digest('base64');
}

/** Filters change responses in place, so the record and each route need their own headers. */
function copyOf(response: PipelineResponse, body: Body | null): PipelineResponse {
  return { ...response, headers: response.headers.clone(), body };
}
