// Function: calls a function, whatever runs it. It chooses a revision, holds the request until an instance can take it,
// and reports to the operator how much the function is used.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter, type FilterInstance, type HandleResult, type RequestContext } from '#proxy/pipeline/filter.ts';
import { failCall, failWithoutRequest } from '#proxy/toolkit/pools/pool-call.ts';
import { acceptCall, asksAsync, cancelCall, cancelledBy, type AsyncCallContext } from './async/async-handler.ts';
import { ClientCall } from './client-call.ts';
import { Gate } from './gate.ts';
import { Registry, type HeldFunction } from './registry.ts';
import { expandedFunctionSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof expandedFunctionSchema>;

export const functionFilter = defineFilter({
  schema: expandedFunctionSchema,
  create(spec, scope) {
    const registry = scope.thread().once('functions', (thread) => new Registry(thread));
    const held = registry.hold(scope.tenant, spec.function);
    return new FunctionFilter({ held, gate: new Gate(spec, scope, held) });
  },
});

class FunctionFilter implements FilterInstance<Result>, AsyncCallContext {
  readonly gate: Gate;
  readonly held: HeldFunction;

  constructor({ gate, held }: AsyncCallContext) {
    this.gate = gate;
    this.held = held;
  }

  handle(ctx: RequestContext): HandleResult<Result> {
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
    if (async.enabled && asksAsync(request)) return acceptCall(ctx, this, request);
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
