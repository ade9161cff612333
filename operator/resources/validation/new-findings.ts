// Finds the diagnostics that an edit has added. List indexes are ignored, because a new entry shifts those after it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';

export function newFindings(now: readonly Diagnostic[], before: readonly Diagnostic[]): Diagnostic[] {
  const left = new Map<string, number>();
  for (const one of before) left.set(identityOf(one), (left.get(identityOf(one)) ?? 0) + 1);
  return now.filter((one) => {
    const count = left.get(identityOf(one)) ?? 0;
    left.set(identityOf(one), count - 1);
    return count <= 0;
  });
}

function identityOf({ code, path, message }: Diagnostic): string {
  return `${code} ${path} ${message}`.replace(/\[\d+\]/g, '[]');
}
