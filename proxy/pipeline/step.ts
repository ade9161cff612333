// What the flow knows about a step. proxy/toolkit/steps implements the steps, because they need the template engine.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Context } from './context.ts';
import type { FilterInstance } from './filter.ts';

export interface Step extends FilterInstance {
  /** Makes `failure`, with which the step has ended a branch, the client's response. */
  answerFailure(ctx: Context, failure: ProxyError): void;
}
