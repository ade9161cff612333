// The response that a step with `reuse` keeps for all clients of its thread, such as a service token. Requests that find
// no response wait for one shared call. That call has a context of its own, so it goes on when its first client leaves.

import { stepLimits } from '#proxy/common/contract/units/flow.ts';
import { memberOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { Context } from '#proxy/pipeline/context.ts';
import type { FilterScope, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { SharedState } from '#proxy/pipeline/shared-state.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import { type CallOutcome, type Cancel, type OnOutcome, readFailure } from './call.ts';
import { jsonTextOf } from './combining.ts';

type Send = (ctx: Context, done: OnOutcome) => Cancel;

interface Kept {
  readonly response: PipelineResponse;
  readonly expiry: Expiry;
}

export class ReusedResponse {
  /** The settings of the pools that the response comes from. */
  readonly pools: readonly unknown[];
  private readonly maxMs: number;
  private readonly clock: Pick<FilterScope, 'now' | 'timer'>;
  private kept: Kept | null = null;
  /** The requests that wait for the shared call. Null while no call runs. */
  private waiting: Map<Context, OnOutcome> | null = null;

  constructor(maxMs: number, clock: Pick<FilterScope, 'now' | 'timer'>, pools: readonly unknown[]) {
    this.pools = pools;
    this.maxMs = maxMs;
    this.clock = clock;
  }

  /** A copy of the kept response, or null. */
  take(): PipelineResponse | null {
    const { kept } = this;
    if (kept !== null && !hasExpired(kept.expiry, this.clock.now())) return copyOf(kept.response);
    return (this.kept = null);
  }

  /** Waits for the shared call, and starts that call with `send` if none runs. Cancelling only ends the wait. */
  join(ctx: Context, send: Send, done: OnOutcome): Cancel {
    const isFirst = this.waiting === null;
    const waiting = (this.waiting ??= new Map()).set(ctx, done);
    if (isFirst) this.fetch(ctx, send);
    return () => void waiting.delete(ctx);
  }

  private fetch(first: Context, send: Send): void {
    const own = detached(first);
    const start = expiryIn(0, this.clock.now());
    const { sharedCallMs } = stepLimits;
    const stopTimer = this.clock.timer(sharedCallMs, () =>
      cancel(new ProxyError('UpstreamTimeout', `the call took longer than ${sharedCallMs / 1000} s`)),
    );
    const cancel = send(own, (outcome) =>
      wholeResponse(outcome.response, (error, data) => {
        stopTimer();
        own.runDoneHooks();
        const ms = error === null ? Math.min(this.maxMs, lifetimeOf(outcome, data)) : 0;
        // Without `upstream`, a request that only takes the kept response has not reached a server.
        const response = { ...outcome.response, upstream: undefined };
        if (ms > 0) this.kept = { response, expiry: expiryIn(ms, start.monotonic, start.wall) };
        this.share(own, error === null ? outcome : readFailure(error));
      }),
    );
  }

  private share({ upstreamNotes }: Context, outcome: CallOutcome): void {
    const waiting = [...(this.waiting ?? [])];
    this.waiting = null;
    // Logs and metrics count calls by request, so one request reports the shared call.
    for (const note of upstreamNotes ?? []) waiting[0]?.[0].noteUpstream(note);
    for (const [, done] of waiting) done({ ...outcome, response: copyOf(outcome.response) });
  }
}

/** A context without the client's request, trace and memory account. */
function detached({ peer, startedAt, realIp, namespace, shared }: Context): Context {
  const { address, port, localAddress, localPort } = peer;
  const origin = { peer: { address, port, localAddress, localPort }, startedAt, inform() {} };
  const own = new Context(null, new SharedState(origin, realIp, null));
  own.namespace = namespace;
  own.shared.route = shared.route;
  // The call must not be shed if a begun workflow needs it.
  own.shared.workflow = shared.workflow;
  return own;
}

/** Milliseconds for which a response may be kept. A token is renewed before its `expires_in` is over (RFC 6749 5.1). */
function lifetimeOf({ result, response }: CallOutcome, data: Buffer): number {
  if (result !== '' || response.status >= 300 || data.length > stepLimits.reusedBytes) return 0;
  try {
    const given = memberOf(tryJson(jsonTextOf(response.headers, data)), 'expires_in');
    // Some providers send the number as a string.
    const seconds = typeof given === 'number' || typeof given === 'string' ? Number(given) : NaN;
    return Number.isNaN(seconds) ? Infinity : 0.9 * seconds * 1000;
  } catch (error) {
    if (error instanceof Fault) return 0;
    throw error;
  }
}

/** Filters change responses in place, so each request needs its own copy. */
function copyOf(response: PipelineResponse): PipelineResponse {
  const { headers, body } = response;
  return { ...response, headers: headers.clone(), body: body instanceof BufferBody ? body.copy() : null };
}
