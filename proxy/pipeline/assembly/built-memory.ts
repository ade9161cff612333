// Limits the memory for data that filters build from a body, which can be a thousand times what the client sent.
// Temporary data is limited per run, because filters run one at a time. Data that the request keeps is charged to its
// client.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { holdBytes, memoryBudget, overBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { RequestContext } from '../filter.ts';

export const builtLimits = {
  /** Ordinary JSON of 4 MiB can be parsed within this. */
  least: 48 * 1024 * 1024,
  /** Bytes built per byte received. Only a body with an extreme compression ratio reaches it. */
  perByte: 1024,
  /** Ordinary JSON of 4 MiB can also be printed and parsed as YAML within this. */
  maxSize: 192 * 1024 * 1024,
  /** Less than this is part of the ordinary cost of a request. */
  uncounted: 16 * 1024,
} as const;

const compressedLengths = new WeakMap<object, number>();

/** Records that a filter decompresses the message. `length` is the compressed length, or -1. */
export function noteDecompressed(message: object, length: number): void {
  compressedLengths.set(message, Math.max(0, length));
}

/** The bytes that one run of a filter may build from these bodies. A run that reads no body gets the maximum. */
export function maxBuiltBytes(bodies: ReadonlyMap<object, Buffer>): number {
  const { least, perByte, maxSize } = builtLimits;
  const { limit } = memoryBudget;
  const max = Number.isFinite(limit) ? Math.max(maxSize, 0.75 * limit) : maxSize;
  if (bodies.size === 0) return max;
  let sent = 0;
  for (const [message, { length }] of bodies) sent += compressedLengths.get(message) ?? length;
  return Math.min(max, Math.max(least, perByte * sent));
}

/**
 * Null if the request may keep that many more bytes. Only current usage counts, so that one large body works. A begun
 * workflow is never refused, because its next step may have to undo an earlier one.
 */
export function refusalToKeep({ peer, isInBegunWorkflow }: RequestContext, bytes: number): ProxyError | null {
  if (bytes <= builtLimits.uncounted || isInBegunWorkflow) return null;
  if (overBudget()) return new ProxyError('Overloaded', 'the data thread is out of memory for clients');
  return peer.memory?.over === true ? new ProxyError('Overloaded', 'client address exceeds its memory share') : null;
}

/** Charges the budget and the client's address until the request ends. */
export function keepBuilt(ctx: RequestContext, bytes: number): void {
  if (bytes <= builtLimits.uncounted) return;
  const held = holdBytes(ctx, ctx.peer.memory ?? null);
  held.add(Math.ceil(bytes));
  ctx.onDone(() => held.release());
}
