// What the branches, steps and templates of a request leave for the nodes that build its response.

import { requestSlot, type SlotValues } from './slot.ts';

export interface FailedBranch {
  readonly namespaces: readonly string[];
  /** The namespaces of the nodes that have failed or did not run. All of `namespaces`, unless those nodes are steps. */
  readonly unfinished: readonly string[];
  /** The step that has ended the branch, with the status and the text for the client. */
  readonly step: { readonly namespace: string; readonly status: number; readonly detail: string } | null;
}

/** The branches that have failed or were late. */
export const failedBranchesSlot = requestSlot<readonly FailedBranch[]>([]);
/** The namespaces of the steps whose `if` was false. */
export const skippedNamespacesSlot = requestSlot<readonly string[]>([]);
/** The client's headers that templates or steps have used, in lower case. Steps then keep their response private. */
export const usedHeadersSlot = requestSlot<Set<string> | null>(null);

export function noteHeaderUse(ctx: SlotValues, name: string): void {
  ctx.set(usedHeadersSlot, (ctx.get(usedHeadersSlot) ?? new Set<string>()).add(name));
}
