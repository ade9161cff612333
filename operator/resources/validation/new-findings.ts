// Finds the diagnostics that an edit has added. List indexes are ignored, because a new entry shifts those after it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { isUnknownField } from './inspect.ts';

export function newFindings(now: readonly Diagnostic[], before: readonly Diagnostic[]): Diagnostic[] {
  const left = new Map<string, number>();
  for (const one of before) left.set(identityOf(one), (left.get(identityOf(one)) ?? 0) + 1);
  return now.filter((one) => {
    const count = left.get(identityOf(one)) ?? 0;
    left.set(identityOf(one), count - 1);
    return count <= 0;
  });
}

function identityOf({ code, path, message, facts }: Diagnostic): string {
  // The hint for an unknown field depends on its value and its neighbours, which an edit may change.
  const what = isUnknownField(code) && facts !== undefined ? (facts.suggestion ?? '') : message;
  return `${code} ${path} ${what}`.replace(/\[\d+\]/g, '[]');
}
