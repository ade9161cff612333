// The state that the steps of one request share.
//
// A workflow has begun once a step has sent an unsafe method. It then goes on without its client, so that a later step
// can undo what an earlier step has done:
//
//   client leaves ─▶ outlives() ─▶ the exchange ends ─▶ postpones() ─▶ the flow ends, or time is up ─▶ end()

import { stepLimits } from '#proxy/common/contract/units/flow.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import type { FilterScope, PipelineResponse, RequestContext } from './filter.ts';
import type { Warn } from './rare-warning.ts';
import type { PipelineTrace } from './trace.ts';

/** The part of a request's context that a workflow uses. The context itself holds the workflow. */
interface WorkflowContext extends Pick<RequestContext, 'peer' | 'requestId' | 'addTag'> {
  readonly flow: object | null;
  readonly traces: readonly PipelineTrace[];
  readonly aborted: ProxyError | null;
  abort(cause: ProxyError): void;
  close(cause: ProxyError | null): PipelineResponse | null;
}

/** An estimate of what a workflow holds besides its bodies, once its connection no longer counts. */
const bytesOfWorkflow = 32 * 1024;

/** The workflows of a data thread whose clients have left. */
export class AbandonedWorkflows {
  readonly running = new Set<Workflow>();
  readonly timer: FilterScope['timer'];
  readonly warn: Warn | undefined;

  constructor({ timer, warn }: { readonly timer: FilterScope['timer']; readonly warn?: Warn | undefined }) {
    this.timer = timer;
    this.warn = warn;
  }

  /** One promise for each workflow, which resolves when the workflow has ended. */
  endings(): Promise<void>[] {
    return Array.from(this.running, (workflow) => new Promise((resolve) => workflow.postpones(resolve)));
  }

  cutAll(): void {
    for (const workflow of this.running) workflow.cut('the proxy has stopped');
  }
}

/**
 * Tells a step with `reuse` how a later `step` has fared with its response. `isAccepted`: the later step could build
 * its request from that response, and did not get 401.
 */
export type ReuseVerdicts = (step: object, isAccepted: boolean) => void;

export class Workflow {
  /** The callback of each step with `reuse` that has run, by the namespace of that step. Null if none has run. */
  reused: Map<string, ReuseVerdicts> | null = null;
  /** The calls that steps have made, or are about to make. */
  calls = 0;
  isBegun = false;
  private readonly abandoned: AbandonedWorkflows;
  /** Set while the flow runs without its client. */
  private overtime: { ctx: WorkflowContext; readonly atEnd: (() => void)[] } | null = null;

  constructor(abandoned: AbandonedWorkflows) {
    this.abandoned = abandoned;
  }

  /** The exchange was aborted. Returns true if the flow of `ctx` must go on nevertheless. */
  outlives(ctx: WorkflowContext, cause: ProxyError): boolean {
    if (this.overtime !== null) return true;
    // The proxy itself only cuts running work as a last resort.
    if (!this.isBegun || ctx.flow === null || cause.code === 'Overloaded' || cause.code === 'ShuttingDown')
      return false;
    const { overtimeMs } = stepLimits;
    const stopTimer = this.abandoned.timer(overtimeMs, () => this.cut(`its client left ${overtimeMs / 1000} s ago`));
    const { memory = null } = ctx.peer;
    const releaseAccount = memory?.retainAddress();
    const held = holdBytes(ctx, memory);
    held.add(bytesOfWorkflow);
    const release = (): void => {
      stopTimer();
      held.release();
      releaseAccount?.();
    };
    this.overtime = { ctx, atEnd: [release] };
    this.abandoned.running.add(this);
    ctx.addTag('the workflow went on after the client had left');
    return true;
  }

  /** The request has been handed to another route, whose flows run in `ctx`. That route may repeat the calls so far. */
  continueIn(ctx: WorkflowContext): void {
    this.calls = 0;
    if (this.overtime !== null) this.overtime.ctx = ctx;
  }

  /** Returns true if the flow runs without its client. `fn` is then called when the flow has ended. */
  postpones(fn: () => void): boolean {
    this.overtime?.atEnd.push(fn);
    return this.overtime !== null;
  }

  /** All flows of the request have ended. Returns true if no client waits for the response, which is then discarded. */
  end(): boolean {
    if (this.overtime === null) return false;
    const { ctx, atEnd } = this.overtime;
    this.overtime = null;
    this.abandoned.running.delete(this);
    ctx.close(ctx.aborted)?.body?.cancel(ctx.aborted);
    for (const fn of atEnd) fn();
    return true;
  }

  cut(reason: string): void {
    if (this.overtime === null) return;
    const { ctx } = this.overtime;
    const fields = { pipeline: ctx.traces.at(-1)?.pipeline ?? '', requestId: ctx.requestId, reason };
    this.abandoned.warn?.(fields, 'a begun workflow was cut, and its remaining steps did not run');
    ctx.abort(new ProxyError('ClientAbort', `the workflow was cut, because ${reason}`));
    this.end();
  }
}
