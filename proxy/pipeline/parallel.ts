// A flow node that runs several branches at the same time, each with its own context and namespaces. It completes when all
// branches have ended or the timeout expires. Their results are then merged into the context of the request.
//
//   handle ─▶ ctx.fork() × n ─▶ flow of each branch ─┬─▶ all ended ──▶ ctx.join() × n ─▶ `` or branchFailed
//                                                    ├─▶ timeout ────▶ abort those that still run
//                                                    └─▶ client gone ▶ abort all

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { hasServed } from './answers.ts';
import { type Context, defaultNamespace, type FlowEnd } from './context.ts';
import type { AbortListener, Deferred, FilterInstance, FilterScope, HandleResult } from './filter.ts';
import type { PipelineInstance } from './instance.ts';
import type { RecentStates } from './recent-states.ts';
import type { Step } from './step.ts';
import { isResponseRead, noReaders, type Reader } from './bodies/whole-response.ts';
import { failedBranchesSlot } from './workflow-slots.ts';

/** The only result of the node, other than ``. */
export const branchFailed = 'branchFailed';

export interface Branch {
  readonly flow: PipelineInstance;
  /** The namespaces that its nodes use. Branches of the same node never share a namespace. */
  readonly namespaces: readonly string[];
}

export interface ParallelParts {
  readonly branches: readonly Branch[];
  /** 0 = no limit. */
  readonly timeoutMs: number;
  readonly timer: FilterScope['timer'];
  /**
   * Records failed branches as live states. A request may succeed although a branch fails, so the statistics of its
   * route would not show the failure.
   */
  readonly failures: RecentStates;
}

export class ParallelNode implements FilterInstance {
  /** Later nodes, which may read the responses of the branches. */
  readers: readonly Reader[] = noReaders;
  private readonly parts: ParallelParts;

  constructor(parts: ParallelParts) {
    this.parts = parts;
  }

  handle(ctx: Context): HandleResult {
    return new ParallelRun(this.parts, ctx).begin([...this.readers, ...ctx.laterReaders]);
  }

  *states(): Generator<LiveState> {
    yield* this.parts.failures.states();
    for (const { flow } of this.parts.branches) for (const { step } of flow.nodes) yield* step?.states?.() ?? [];
  }

  /** Whether the next node, such as a JSONMerger, deals with failed branches although no `jumpIf` names it. */
  isHandledBy({ filter, namespace }: Reader): boolean {
    const reads = (name: string): boolean => filter?.readsResponse?.(name, namespace) === true;
    return (
      filter?.handlesFailedBranches === true && this.parts.branches.every(({ namespaces }) => namespaces.some(reads))
    );
  }

  readsResponse(namespace: string): boolean {
    return this.parts.branches.some(({ flow }) => isResponseRead(flow.nodes, namespace));
  }
}

/** The branches of one request. */
class ParallelRun implements AbortListener {
  private readonly parts: ParallelParts;
  private readonly ctx: Context;
  private readonly turn: Deferred;
  private readonly contexts: readonly Context[];
  private running: number;
  private failed = false;
  /** A node of the default namespace has failed, so the client's response is that node's refusal. */
  private isFailureShown = false;
  /** The first step that has ended a branch. */
  private failedStep: { readonly step: Step; readonly failure: ProxyError } | null = null;
  private stopTimer: (() => void) | null = null;

  constructor(parts: ParallelParts, ctx: Context) {
    this.parts = parts;
    this.ctx = ctx;
    this.turn = ctx.defer(this);
    this.running = parts.branches.length;
    this.contexts = parts.branches.map(({ namespaces }) => ctx.fork(namespaces));
  }

  begin(readers: readonly Reader[]): HandleResult {
    const { branches, timeoutMs, timer } = this.parts;
    for (const context of this.contexts) context.laterReaders = readers;
    for (const [index, { flow }] of branches.entries())
      flow.run(this.contexts[index] as Context, (end) => this.ended(index, end));
    if (this.running > 0 && timeoutMs > 0) this.stopTimer = timer(timeoutMs, () => this.expire(timeoutMs));
    return this.turn;
  }

  aborted(cause: ProxyError): string {
    this.abort(cause);
    return branchFailed;
  }

  private expire(ms: number): void {
    this.stopTimer = null;
    this.abort(new ProxyError('UpstreamTimeout', `the branch took longer than ${ms} ms`));
  }

  private abort(cause: ProxyError): void {
    for (const context of this.contexts) if (context.flow !== null) context.abort(cause);
  }

  private ended(branch: number, end: FlowEnd): void {
    const { flow, namespaces: own } = this.parts.branches[branch] as Branch;
    const last = this.contexts[branch] as Context;
    const { step, schema, namespace } = flow.nodes[last.node] ?? {};
    const isRefused = last.unmapped && !hasServed(schema, last.steps.at(-1)?.result ?? '', last.response);
    if (end === 'failed' || end === 'aborted' || isRefused) {
      this.failed = true;
      this.isFailureShown ||= isRefused && namespace === defaultNamespace;
      const failure = last.failure ?? last.aborted;
      if (step !== undefined && failure !== null) this.failedStep ??= { step, failure };
      const rest = flow.nodes.slice(last.node).filter(({ filter }) => filter !== null);
      const failedBranches = this.ctx.get(failedBranchesSlot).concat({
        namespaces: own,
        // A node that is not a step may have been meant to check or edit an earlier response, so no response is final.
        unfinished: rest.every((node) => node.step !== undefined) ? rest.map(({ namespace }) => namespace) : own,
        step: step === undefined || failure === null ? null : step.describeFailure(last, failure),
      });
      this.ctx.set(failedBranchesSlot, failedBranches);
    }
    // A step has its own live state.
    const reason = this.ctx.aborted === null && step === undefined ? serverFailureOf(last) : '';
    if (reason !== '') this.parts.failures.note({ subject: `branch ${own.join(', ')}`, state: 'failing', reason });
    if (--this.running > 0) return;
    this.stopTimer?.();
    for (const [index, { namespaces }] of this.parts.branches.entries()) {
      const context = this.contexts[index] as Context;
      this.ctx.join(context, namespaces);
    }
    if (this.failed && !this.ctx.isTolerated(branchFailed)) {
      if (!this.isFailureShown) this.ctx.answer = null;
      this.failedStep?.step.answerFailure(this.ctx, this.failedStep.failure);
    }
    this.turn.complete(this.failed ? branchFailed : '');
  }
}

/**
 * Describes why a branch has failed through no fault of the client, or returns `` if there is no such failure. The text
 * never quotes the request.
 */
function serverFailureOf({ aborted, failure, response }: Context): string {
  const error = aborted ?? failure;
  if (error !== null && error.status >= 500) return `it ended with ${error.code}`;
  return response !== null && response.status >= 500 ? `its response had status ${response.status}` : '';
}
