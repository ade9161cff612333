// Knows which objects with errors a route of this gateway needs. An object with errors has no units, so only the findings
// of the routes show that need. shared-conditions.ts uses the answer.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOf } from '#operator/resources/object.ts';

export class RouteNeeds {
  /** By the key of a route: the keys of the other objects that its findings name. */
  private readonly byRoute = new Map<string, readonly string[]>();
  private readonly counts = new Map<string, number>();

  has(key: string): boolean {
    return this.counts.has(key);
  }

  /** Returns the keys for which the result of `has` has changed. */
  update(route: string, findings: readonly Diagnostic[]): string[] {
    const before = this.byRoute.get(route) ?? [];
    const after = findings.flatMap(namedKeys).filter((key) => key !== route);
    if (after.length === 0) this.byRoute.delete(route);
    else this.byRoute.set(route, after);
    return [...after.filter((key) => this.count(key, 1) === 1), ...before.filter((key) => this.count(key, -1) === 0)];
  }

  clear(): void {
    this.byRoute.clear();
    this.counts.clear();
  }

  private count(key: string, step: number): number {
    const count = (this.counts.get(key) ?? 0) + step;
    if (count === 0) this.counts.delete(key);
    else this.counts.set(key, count);
    return count;
  }
}

/** Follows the quoted findings, because a route may need a Filter by way of a Pipeline. */
function namedKeys({ object, facts }: Diagnostic): string[] {
  const { related = [], cause } = facts ?? {};
  return [keyOf(object), related, cause === undefined ? [] : namedKeys(cause)].flat();
}
