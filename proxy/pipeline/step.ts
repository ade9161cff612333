// What the flow knows about a step. proxy/toolkit/steps implements the steps, because they need the template engine.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Reader } from './bodies/whole-response.ts';
import type { Context } from './context.ts';
import type { FilterInstance } from './filter.ts';
import type { FailedBranch } from './workflow-slots.ts';

export interface Step extends FilterInstance {
  /** The later nodes of its flow that may use a response after the step has succeeded. */
  readers: readonly Reader[];
  describeFailure(ctx: Context, failure: ProxyError): NonNullable<FailedBranch['step']>;
  /** Makes `failure`, with which the step has ended a branch, the client's response. */
  answerFailure(ctx: Context, failure: ProxyError): void;
}
