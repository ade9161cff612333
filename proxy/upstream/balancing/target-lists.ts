// What upstreams derive from a list of targets. Thousands of routes may share one list, so each result is computed once
// for a list. Lists and results are never changed.

import { memoized } from '#proxy/common/primitives/collections.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import type { Target } from '../connections/target.ts';

interface Named {
  readonly id: string;
}

export const idsOf = memoized((targets: readonly Named[]): readonly string[] => targets.map(({ id }) => id));

/** The `host:port` of all addresses of the targets. */
export const endpointsOf = memoized(
  (targets: readonly { readonly pools: readonly { readonly endpoint: string }[] }[]): ReadonlySet<string> =>
    new Set(targets.flatMap(({ pools }) => pools.map(({ endpoint }) => endpoint))),
);

/** Stands for a server in cookies and session tokens. */
export function serverDigest(id: string): string {
  return sha256Hex(id).slice(0, 16);
}

export const digestsById = memoized(
  (targets: readonly Named[]): ReadonlyMap<string, string> => new Map(targets.map(({ id }) => [id, serverDigest(id)])),
);

export const targetsByDigest = memoized(
  <T extends Named>(targets: readonly T[]): ReadonlyMap<string, T> =>
    new Map(targets.map((target) => [serverDigest(target.id), target])),
);

/** The number of different subsets that are remembered for one list. */
const maxSubsets = 64;
const subsetsOf = memoized<readonly Target[], Map<string, readonly Target[]>>(() => new Map());

/** Removes these endpoints from the targets, and then the targets without any. */
export function without(targets: readonly Target[], endpoints: readonly string[]): readonly Target[] {
  if (endpoints.length === 0) return targets;
  const subsets = subsetsOf(targets);
  if (subsets.size > maxSubsets) subsets.clear();
  return subsets.getOrInsertComputed(endpoints.join(' '), () => {
    const removed = new Set(endpoints);
    return targets.flatMap((target) => {
      const pools = target.pools.filter(({ endpoint }) => !removed.has(endpoint));
      if (pools.length === 0) return [];
      return pools.length === target.pools.length ? target : target.with(...pools);
    });
  });
}
