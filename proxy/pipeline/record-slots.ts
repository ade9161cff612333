// What single filters add to the record of a request, which feeds the access log, the trace and the console.

import type { Operation } from './request-trace.ts';
import { requestSlot, type SlotValues } from './slot.ts';

/** The MCP tool or the GraphQL fields that a request asks for. */
export interface RequestedOperations {
  /** Stands for all `calls`. */
  readonly name: string;
  /** A field is listed once for each of its aliases. */
  readonly calls: readonly string[];
  /** For a later filter's refusal: a body from which the protocol's clients show the reason. */
  formatRefusal(status: number, reason: string): { readonly type: string; readonly body: string };
}

/** A request that has passed although its server may find other operations in it than the gateway has. */
export interface UnreadRequest {
  readonly reason: string;
  /** For a later filter that must know the operations. Returns false if the request may go on, as a preflight does. */
  refuse(): boolean;
}

/** Whether the request gets a line in the access log. */
export const isLoggedSlot = requestSlot(true);
/** Also set if the consumer's request is refused. */
export const consumerNameSlot = requestSlot('');
/** The operation of an OpenAPI document that the request has matched. */
export const apiOperationSlot = requestSlot<{ readonly id: string; readonly paths: readonly string[] } | null>(null);
export const requestedOperationsSlot = requestSlot<RequestedOperations | null>(null);
export const unreadRequestSlot = requestSlot<UnreadRequest | null>(null);
export const operationsSlot = requestSlot<readonly Operation[] | null>(null);

const maxOperations = 32;

/** Also works while the response streams, and in an onDone() callback. */
export function noteOperation(ctx: SlotValues, operation: Operation): void {
  const operations = ctx.get(operationsSlot) ?? [];
  if (operations.length < maxOperations) ctx.set(operationsSlot, [...operations, operation]);
}
