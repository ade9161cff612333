// The response that a step with `reuse` keeps for all clients of its thread, such as a service token. Requests that find
// no response wait for one shared call. That call has a context of its own, so it goes on when its first client leaves.
//
// A later step rejects the response if it gets 401 with it, or cannot be built from it. The next request then asks the
// source again. Sources have quotas, so a pause follows, which doubles for as long as fresh responses are rejected too.
// A 401 may also be one client's fault, such as a wrong password, so a single 401 replaces a working response at most once
// in the longest pause. While the source fails, a rejected response still serves until it expires.

import { stepLimits } from '#proxy/common/contract/units/flow.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import { memberOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import { retryAfterMs } from '#proxy/common/primitives/retry-after.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { Context } from '#proxy/pipeline/context.ts';
import type { FilterScope, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { SharedState } from '#proxy/pipeline/shared-state.ts';
import type { ReuseVerdicts } from '#proxy/pipeline/workflow.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import { type CallOutcome, type Cancel, type OnOutcome, readFailure } from './call.ts';
import { jsonTextOf } from './combining.ts';

type Send = (ctx: Context, done: OnOutcome) => Cancel;

export const reusePauseMs = { least: 5000, most: 600_000 } as const;
/** How long a request waits for the replacement of a rejected response, before it takes that response after all. */
const replacementWaitMs = 2000;

interface Kept {
  readonly response: PipelineResponse;
  readonly expiry: Expiry;
  /** The steps that have rejected this response, and have not accepted it since. */
  readonly rejecting: Set<object>;
  /**
   * The keys are the later steps that have succeeded with this response at least once. Each value is the time of the
   * step's first failure since its last success, or null if the step has not failed since.
   */
  readonly failingSince: Map<object, number | null>;
}

export class ReusedResponse {
  /** The settings of the pools that the response comes from. */
  readonly pools: readonly unknown[];
  private readonly maxMs: number;
  private readonly clock: Pick<FilterScope, 'now' | 'timer'>;
  private kept: Kept | null = null;
  /** The steps that have rejected any response, and have not accepted one since. */
  private readonly failing = new Set<object>();
  /** When the last replacement of a rejected response began. */
  private replacedAt = Number.NEGATIVE_INFINITY;
  /** The number of replacements since no step was failing. */
  private replacements = 0;
  /** A failure with `Retry-After`, which requests get without a call until that time. */
  private refusal: { readonly outcome: CallOutcome; readonly until: number } | null = null;
  /** The requests that wait for the shared call. Null while no call runs. */
  private waiting: Map<Context, OnOutcome> | null = null;

  constructor(maxMs: number, clock: Pick<FilterScope, 'now' | 'timer'>, pools: readonly unknown[]) {
    this.pools = pools;
    this.maxMs = maxMs;
    this.clock = clock;
  }

  /** A copy of the kept response. Null if there is none, or if it is time to replace a rejected one. */
  take(): PipelineResponse | null {
    const kept = this.unexpired();
    const isDue = kept !== null && kept.rejecting.size > 0 && this.waiting === null && !this.isPaused;
    return kept === null || isDue ? null : copyOf(kept.response);
  }

  /** Returns the function with which later steps accept or reject the response that is kept at this moment. */
  verdicts(): ReuseVerdicts {
    const { kept, failing } = this;
    return (step, isAccepted) => {
      if (kept === null || kept !== this.kept) return;
      if (isAccepted) kept.failingSince.set(step, null);
      else if (!this.confirmRejection(kept, step)) return;
      for (const steps of [kept.rejecting, failing]) {
        if (isAccepted) steps.delete(step);
        else steps.add(step);
      }
      if (failing.size === 0) this.replacements = 0;
    };
  }

  /** Waits for the shared call, and starts that call with `send` if none runs. Cancelling only ends the wait. */
  join(ctx: Context, send: Send, done: OnOutcome): Cancel {
    if (this.refusal !== null && this.clock.now() >= this.refusal.until) this.refusal = null;
    const isFirst = this.waiting === null;
    const waiting = (this.waiting ??= new Map()).set(ctx, done);
    if (isFirst && this.refusal !== null) this.share(this.refusal.outcome);
    else if (isFirst) this.fetch(ctx, send);
    return () => void waiting.delete(ctx);
  }

  /**
   * Records a failure of `step`, and returns whether the failure rejects the kept response. If the step has succeeded
   * with that response, and the last replacement is more recent than the longest pause, the step must first keep
   * failing for the shortest pause.
   */
  private confirmRejection({ failingSince }: Kept, step: object): boolean {
    if (!failingSince.has(step)) return true;
    const now = this.clock.now();
    const since = failingSince.get(step) ?? now;
    failingSince.set(step, since);
    return now - since >= reusePauseMs.least || now - this.replacedAt >= reusePauseMs.most;
  }

  private get isPaused(): boolean {
    const pauseMs = backOff(reusePauseMs.least, reusePauseMs.most, Math.max(0, this.replacements - 1));
    return this.clock.now() < Math.max(this.replacedAt + pauseMs, this.refusal?.until ?? 0);
  }

  private unexpired(): Kept | null {
    if (this.kept !== null && hasExpired(this.kept.expiry, this.clock.now())) this.kept = null;
    return this.kept;
  }

  private fetch(first: Context, send: Send): void {
    const own = detached(first);
    const start = expiryIn(0, this.clock.now());
    const { sharedCallMs } = stepLimits;
    const stopTimer = this.clock.timer(sharedCallMs, () =>
      cancel(new ProxyError('UpstreamTimeout', `the call took longer than ${sharedCallMs / 1000} s`)),
    );
    const stopWait = this.kept === null ? null : this.beginReplacement(this.kept);
    const cancel = send(own, (outcome) =>
      wholeResponse(outcome.response, (error, data) => {
        stopTimer();
        stopWait?.();
        own.runDoneHooks();
        // Logs and metrics count calls by request, so one request reports the shared call.
        const [reporter] = this.waiting?.keys() ?? [];
        for (const note of own.upstreamNotes ?? []) reporter?.noteUpstream(note);
        this.share(this.keep(error === null ? outcome : readFailure(error), data, start));
      }),
    );
  }

  /** Begins the pause. Returns the function that cancels the limit on the wait for the replacement. */
  private beginReplacement({ response }: Kept): () => void {
    this.replacedAt = this.clock.now();
    this.replacements++;
    return this.clock.timer(replacementWaitMs, () => {
      const waiting = [...(this.waiting?.values() ?? [])];
      this.waiting?.clear();
      for (const done of waiting) done({ result: '', response: copyOf(response), error: null });
    });
  }

  /** Keeps the response of a call begun at `start`, or its `Retry-After`. Returns the outcome for waiting requests. */
  private keep(outcome: CallOutcome, data: Buffer, start: Expiry): CallOutcome {
    const { lifetimeMs, isError } = readToken(outcome, data);
    const ms = Math.min(this.maxMs, lifetimeMs);
    // Without `upstream`, a request that only takes the kept response has not reached a server.
    const response = { ...outcome.response, upstream: undefined };
    const askedMs = outcome.error === null ? retryAfterMs(response.headers.get('retry-after'), start.wall) : null;
    const until = this.clock.now() + Math.min(askedMs ?? 0, reusePauseMs.most);
    if (isError && askedMs !== null) this.refusal = { outcome: { ...outcome, response }, until };
    const former = this.unexpired();
    if (isError && former !== null) return { result: '', response: former.response, error: null };
    const expiry = expiryIn(ms, start.monotonic, start.wall);
    this.kept = ms > 0 ? { response, expiry, rejecting: new Set(), failingSince: new Map() } : null;
    return outcome;
  }

  private share(outcome: CallOutcome): void {
    const waiting = [...(this.waiting?.values() ?? [])];
    this.waiting = null;
    for (const done of waiting) done({ ...outcome, response: copyOf(outcome.response) });
  }
}

/** A context without the client's request, trace and memory account. */
function detached({ peer, startedAt, realIp, namespace, shared }: Context): Context {
  const { address, port, localAddress, localPort } = peer;
  const origin = { peer: { address, port, localAddress, localPort }, startedAt, inform() {} };
  const own = new Context(null, new SharedState(shared.configuration, origin, realIp, null));
  own.namespace = namespace;
  // The call must not be shed if a begun workflow needs it.
  own.shared.workflow = shared.workflow;
  return own;
}

/**
 * How long a response may be kept, and whether it reports an error, which some providers do with status 200. A token is
 * renewed before its `expires_in` is over (RFC 6749 5.1).
 */
function readToken({ result, response }: CallOutcome, data: Buffer): { lifetimeMs: number; isError: boolean } {
  if (result !== '' || response.status >= 300) return { lifetimeMs: 0, isError: true };
  if (data.length > stepLimits.reusedBytes) return { lifetimeMs: 0, isError: false };
  try {
    const json = tryJson(jsonTextOf(response.headers, data));
    const given = memberOf(json, 'expires_in');
    // Some providers send the number as a string.
    const seconds = typeof given === 'number' || typeof given === 'string' ? Number(given) : NaN;
    return {
      lifetimeMs: Number.isNaN(seconds) ? Infinity : 0.9 * seconds * 1000,
      isError: Boolean(memberOf(json, 'error')),
    };
  } catch (error) {
    if (error instanceof Fault) return { lifetimeMs: 0, isError: true };
    throw error;
  }
}

/** Filters change responses in place, so each request needs its own copy. */
function copyOf(response: PipelineResponse): PipelineResponse {
  const { headers, body } = response;
  return { ...response, headers: headers.clone(), body: body instanceof BufferBody ? body.copy() : null };
}
