// A step: a node of a flow that builds a request from templates, has its Proxy or Function send it, and judges the
// response. All requests of a step are built before the first is sent, so a mistake never leaves a loop half done.
//
//   read the bodies that the templates use ─▶ print the requests ─▶ one call, or a loop ─▶ result
//                                                   └─▶ buildErr ──────────────────────────┘
//
// A failure that `jumpIf` does not handle becomes the client's response, even if an earlier node has made one.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { nodeName, stepLimits } from '#proxy/common/contract/units/flow.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { wholeRequest } from '#proxy/pipeline/bodies/whole-body.ts';
import { keepBuilt, maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/build/built-memory.ts';
import { type Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import { safeMethods } from '#proxy/pipeline/side-effects.ts';
import type { FilterScope, HandleResult, PipelineRequest } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { RecentStates } from '#proxy/pipeline/recent-states.ts';
import type { StepParts } from '#proxy/pipeline/build/create-step.ts';
import type { Step } from '#proxy/pipeline/step.ts';
import { type AbandonedWorkflows, Workflow } from '#proxy/pipeline/workflow.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { type Bodies, BodyUse } from '#proxy/toolkit/template/http/template-bodies.ts';
import { TemplateData } from '#proxy/toolkit/template/http/template-data.ts';
import { ClientFault } from '#proxy/toolkit/template/http/template-http.ts';
import { hostOf } from '#proxy/toolkit/template/http/template-run.ts';
import { beginRun, withMemory } from '#proxy/toolkit/template/limits.ts';
import { ValueFault } from '#proxy/toolkit/template/strict.ts';
import { type CallOutcome, failedCall, startCall } from './call.ts';
import { answerFailedCall, statusAfter } from './combining.ts';
import { type Cancel, Loop } from './loop.ts';
import { isObserved, publishNotice, shownMessage, showResponse } from './notices.ts';
import { RequestAssembler } from './step-request.ts';
import { type PrintedRequest, RequestTemplate, StepFieldError } from './request-template.ts';

interface StepDeps extends Pick<FilterScope, 'now' | 'random'> {
  readonly abandoned: AbandonedWorkflows;
}

export class StepNode implements Step {
  private readonly parts: StepParts;
  private readonly deps: StepDeps;
  private readonly title: string;
  private readonly isSafe: boolean;
  private readonly template: RequestTemplate;
  private readonly assembler: RequestAssembler;
  private readonly bodies: BodyUse;
  /** A request may succeed although a step fails, so the statistics of its route would not show the failure. */
  private readonly failures: RecentStates;

  constructor(parts: StepParts, deps: StepDeps) {
    const { node, siblings } = parts;
    this.parts = parts;
    this.deps = deps;
    this.title = `step ${nodeName(node)} (namespace ${node.namespace})`;
    this.isSafe = safeMethods.has(node.request.method);
    this.template = new RequestTemplate(node.request, node.each);
    this.assembler = new RequestAssembler(node.request, node.values);
    this.bodies = new BodyUse([...this.template.trees.values()]);
    this.failures = new RecentStates('step', 60_000, deps.now);
    siblings.readsClientBody ||= this.bodies.readsRequest(defaultNamespace);
  }

  readsResponse(namespace: string): boolean {
    return this.bodies.readsResponse(namespace);
  }

  states(): Iterable<LiveState> {
    return this.failures.states();
  }

  handle(ctx: Context): HandleResult {
    const workflow = (ctx.shared.workflow ??= new Workflow(this.deps.abandoned));
    const run = (): ResultOrToken => this.bodies.read(ctx, (bodies) => this.build(ctx, workflow, bodies));
    const begins = !this.isSafe && !workflow.isBegun;
    const client = begins && this.parts.siblings.readsClientBody ? ctx.requests.get(defaultNamespace) : undefined;
    if (client === undefined || client.body === null) return run();
    // Later steps may run after the client has left, when its body can no longer be read.
    const turn = ctx.defer();
    wholeRequest(client, (error) =>
      this.resume(ctx, () => (error === null ? run() : this.build(ctx, workflow, error))),
    );
    return turn;
  }

  answerFailure(ctx: Context, failure: ProxyError): void {
    const { namespace } = this.parts.node;
    const { upstream, status = 0 } = ctx.responses.get(namespace) ?? {};
    const isBuildError = failure.cause instanceof StepFieldError;
    const what = upstream !== undefined && status >= 300 ? `answered ${status}` : 'gave no usable response';
    ctx.namespace = defaultNamespace;
    answerFailedCall(ctx, namespace, failure, isBuildError ? `cannot build ${namespace}` : `${namespace} ${what}`);
  }

  /** Continues the step from a callback, whose caller is a connection and must not see an exception. */
  private resume(ctx: Context, proceed: () => ResultOrToken): void {
    if (ctx.aborted !== null) return;
    const turn = ctx.defer();
    try {
      const result = proceed();
      if (typeof result === 'string') turn.complete(result);
    } catch (error) {
      turn.fail(error);
    }
  }

  private build(ctx: Context, workflow: Workflow, bodies: Bodies | ProxyError): ResultOrToken {
    let requests: readonly PrintedRequest[];
    try {
      if (bodies instanceof ProxyError) throw new StepFieldError('request', bodies.message, { cause: bodies });
      requests = withMemory(maxBuiltBytes(bodies), () => this.print(ctx, workflow, bodies));
    } catch (error) {
      if (error instanceof StepFieldError) return this.failToBuild(ctx, error);
      throw error;
    }
    workflow.calls += requests.length;
    workflow.isBegun ||= !this.isSafe && requests.length > 0;
    return this.send(ctx, requests);
  }

  /** Throws StepFieldError. The requests of a loop share one run of the engine, so its limits bound the whole loop. */
  private print(ctx: Context, { calls }: Workflow, bodies: Bodies): PrintedRequest[] {
    const { template } = this;
    const data = new TemplateData(ctx, bodies);
    beginRun(hostOf(ctx, this.deps));
    const items = template.items?.(data) ?? null;
    if (calls + (items?.length ?? 1) > stepLimits.calls)
      throw new StepFieldError('request', `one request may make at most ${stepLimits.calls} calls`);
    let size = 0;
    const requests = (items ?? [null]).map((item, index) => {
      if (items !== null) data.iteration = { item, index };
      const printed = template.print(data);
      size += printed.size;
      if (size <= stepLimits.printedBytes) return printed;
      throw new StepFieldError('request', `the requests of the step exceed ${sizeText(stepLimits.printedBytes)}`);
    });
    const refusal = refusalToKeep(ctx, size);
    if (refusal !== null) throw new StepFieldError('request', refusal.message, { cause: refusal });
    keepBuilt(ctx, size);
    return requests;
  }

  private send(ctx: Context, requests: readonly PrintedRequest[]): ResultOrToken {
    const client = ctx.requests.get(defaultNamespace);
    const done = (outcome: CallOutcome, index: number | null = null): void => {
      if (ctx.aborted !== null) outcome.response.body?.cancel(ctx.aborted);
      this.resume(ctx, () => this.finish(ctx, outcome, index));
    };
    const call = (index: number, onOutcome: (outcome: CallOutcome) => void): Cancel => {
      const printed = requests[index] as PrintedRequest;
      const request = this.assembler.assemble(printed, client);
      if (this.parts.node.each === undefined) ctx.setRequest(request);
      const sent = this.assembler.toSend(request);
      if (isObserved()) return this.observedCall(ctx, { sent, body: printed.body, index }, onOutcome);
      const own = startCall(this.parts, ctx, sent, onOutcome);
      return (cause) => own.abort(cause);
    };
    let cancel: Cancel | null = null;
    const turn = ctx.defer({
      aborted: (cause) => {
        cancel?.(cause);
        return this.finish(ctx, failedCall(cause.code === 'UpstreamTimeout' ? 'timeout' : 'clientError', cause), null);
      },
    });
    const { each } = this.parts.node;
    if (each === undefined) {
      cancel = call(0, done);
      return turn;
    }
    const loop = new Loop(ctx, {
      count: requests.length,
      concurrency: each.concurrency,
      isSafe: this.isSafe,
      call,
      done,
    });
    cancel = (cause) => loop.cancel(cause);
    loop.advance();
    return turn;
  }

  /** Makes a call, and publishes a notice about it before the step goes on. */
  private observedCall(
    ctx: Context,
    { sent, body, index }: { readonly sent: PipelineRequest; readonly body: Buffer | null; readonly index: number },
    done: (outcome: CallOutcome) => void,
  ): Cancel {
    const startedAt = this.deps.now();
    const request = shownMessage(`${sent.method} ${sent.target}`, sent.headers, body?.toString() ?? '');
    const step = this.parts.node.each === undefined ? this.title : `${this.title}, item ${index}`;
    const sourcedHeaders = this.assembler.sourced.map(([name]) => name);
    let received: CallOutcome | null = null;
    const own = startCall(this.parts, ctx, sent, (outcome) => {
      const { result, error } = (received = outcome);
      const notice = { pipeline: this.parts.call.title, step, request, sourcedHeaders, result };
      const publish = (response: ReturnType<typeof shownMessage> | null): void => {
        publishNotice(ctx, {
          ...notice,
          response,
          error: error?.message ?? '',
          durationMs: this.deps.now() - startedAt,
        });
        done(outcome);
      };
      if (error === null) showResponse(outcome.response, publish);
      else publish(null);
    });
    return (cause) => (received === null ? own.abort(cause) : received.response.body?.cancel(cause));
  }

  private failToBuild(ctx: Context, cause: StepFieldError): string {
    const reason = `${cause.field}: ${cause.message}`;
    const { code, status } = classify(cause);
    const failure = new ProxyError(code, `${this.title}: ${reason}`, { status, cause });
    // The messages of template functions may quote their arguments, which the console must not show.
    const isSafeToShow = cause.cause === undefined || cause.cause instanceof ValueFault;
    if (status >= 500)
      this.noteFailure(isSafeToShow ? reason : `the template of ${cause.field} failed; see the access log`);
    if (isObserved()) {
      const notice = { pipeline: this.parts.call.title, step: this.title, result: 'buildErr', error: reason };
      publishNotice(ctx, { ...notice, request: null, sourcedHeaders: [], response: null, durationMs: 0 });
    }
    ctx.response = failedCall('buildErr', failure).response;
    return this.fail(ctx, 'buildErr', failure);
  }

  /** Leaves the response in the step's namespace. `index` is the item whose call has failed. */
  private finish(ctx: Context, { result, response, error }: CallOutcome, index: number | null): string {
    ctx.response = response;
    if (result === '' || (result === 'clientError' && ctx.aborted !== null)) return result;
    const status = error?.code === 'Overloaded' ? error.status : statusAfter(response.status);
    const code =
      error?.code ?? (status === 504 ? 'UpstreamTimeout' : status === 502 ? 'UpstreamProtocol' : 'FilterRejected');
    const answered = `the server answered ${response.status}`;
    if (status >= 500) this.noteFailure(error === null ? answered : `it ended with ${code}`);
    const message = `${this.title}${index === null ? '' : `, item ${index}`}: ${error?.message ?? answered}`;
    return this.fail(ctx, result, new ProxyError(code, message, { status }));
  }

  /** Makes the failure the client's response, unless `jumpIf` handles it or the step is in a branch. */
  private fail(ctx: Context, result: string, failure: ProxyError): string {
    const { node, isInBranch } = this.parts;
    const isHandled = Object.hasOwn(node.jumpIf, result);
    if (isHandled || isInBranch) ctx.addTag(failure.message);
    if (isHandled && ctx.aborted === null) return result;
    if (isInBranch) ctx.fail(failure);
    else this.answerFailure(ctx, failure);
    return result;
  }

  private noteFailure(reason: string): void {
    this.failures.note({ subject: this.title, state: 'failing', reason });
  }
}

/** The statuses are those of other templates, except that an unfit value from the client is the client's fault. */
function classify({ cause, blamesClient }: StepFieldError): Pick<ProxyError, 'code' | 'status'> {
  if (cause instanceof ProxyError) return cause;
  if (cause instanceof ClientFault) return { code: 'FilterRejected', status: cause.status };
  return blamesClient ? { code: 'FilterRejected', status: 400 } : { code: 'FilterFailed', status: 503 };
}
