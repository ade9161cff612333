// Function: calls a function, whatever runs it. It chooses a revision, holds the request until an instance can take it,
// and reports to the operator how much the function is used.

import { cronGuardUnit } from '#proxy/common/contract/cron.ts';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import {
  defineFilter,
  type FilterInstance,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withRequestBody } from '#proxy/pipeline/later.ts';
import { failCall, failWithoutRequest } from '#proxy/toolkit/pools/pool-call.ts';
import { acceptCall, asksAsync, cancelCall, cancelledBy, type AsyncCallContext } from './async/async-handler.ts';
import { ClientCall } from './client-call.ts';
import { cronHeadersIn, hasCronEvent, hasEventsInBody, isEventHeader } from './forged-cron.ts';
import { Gate } from './gate.ts';
import { Registry, type HeldFunction } from './registry.ts';
import { expandedFunctionSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof expandedFunctionSchema>;

const forgedEvent = 'only the operator may send the event of a cron trigger';

export const functionFilter = defineFilter({
  schema: expandedFunctionSchema,
  create(spec, scope) {
    const registry = scope.thread().once('functions', (thread) => new Registry(thread));
    const held = registry.hold(scope.tenant, spec.function);
    return new FunctionFilter({ held, gate: new Gate(spec, scope, held) }, cronGuardUnit(scope.tenant, spec.function));
  },
});

class FunctionFilter implements FilterInstance<Result>, AsyncCallContext {
  readonly gate: Gate;
  readonly held: HeldFunction;
  private readonly cronGuard: string;

  constructor({ gate, held }: AsyncCallContext, cronGuard: string) {
    this.cronGuard = cronGuard;
    this.gate = gate;
    this.held = held;
  }

  handle(ctx: RequestContext): ResultOrToken<Result> {
    const { gate } = this;
    const { request } = ctx;
    if (request === null) return failWithoutRequest(ctx);
    // There may be a forward proxy in the same pipeline.
    if (request.method === 'CONNECT')
      return failCall(ctx, new ProxyError('MethodNotImplemented', 'a Function has no tunnels'));
    const { async, methods } = gate.spec;
    const cancelled = async.enabled ? cancelledBy(request) : null;
    if (cancelled !== null) return cancelCall(ctx, this, cancelled);
    if (methods.length > 0 && !(methods as readonly string[]).includes(request.method)) {
      reject(
        ctx,
        rejection(gate.scope, 405, 'not one of `route.methods`'),
        HeaderList.of(['Allow', methods.join(', ')]),
      );
      return 'clientError';
    }
    return gate.spec.guardsCron === true ? this.callUnlessForged(ctx, request) : this.call(ctx, request);
  }

  private callUnlessForged(ctx: RequestContext, request: PipelineRequest): ResultOrToken<Result> {
    const { takesEvents, runner } = this.gate.spec;
    const marks = cronHeadersIn(request.headers);
    if (marks.length > 0 && !ctx.login.routeStages().some(({ name }) => name === this.cronGuard)) {
      if (marks.some(isEventHeader)) return this.refuse(ctx, 403, forgedEvent);
      for (const name of marks) request.headers.delete(name);
    }
    if (takesEvents !== true || !hasEventsInBody(request.headers)) return this.call(ctx, request);
    return withRequestBody(ctx, (error, body) => {
      if (error !== null) return this.refuse(ctx, error.status, error.message);
      const isForged = hasCronEvent(body);
      if (isForged === true) return this.refuse(ctx, 403, forgedEvent);
      // A runner refuses such a body itself, and tells the sender why. A container might read it in another encoding.
      if (isForged === undefined && !runner) return this.refuse(ctx, 400, 'the event is not JSON in UTF-8');
      return this.call(ctx, request);
    });
  }

  private refuse(ctx: RequestContext, status: number, reason: string): Result {
    reject(ctx, rejection(this.gate.scope, status, reason));
    return 'clientError';
  }

  private call(ctx: RequestContext, request: PipelineRequest): ResultOrToken<Result> {
    const { gate } = this;
    if (gate.spec.async.enabled && asksAsync(request)) return acceptCall(ctx, this, request);
    ctx.keepBody(request);
    const call = new ClientCall(gate, request, ctx);
    call.begin();
    return call.turn;
  }

  activate(): void {
    this.gate.activate();
  }

  retire(): void {
    this.gate.retire();
    // Deferred until the whole change is applied, as for waiting requests.
    queueMicrotask(() => this.held.queue?.settingsChanged());
  }

  states(): Iterable<LiveState> {
    return this.held.states();
  }

  async flush(): Promise<void> {
    await this.held.queue?.flush();
  }

  dispose(): void {
    this.held.release();
  }
}
