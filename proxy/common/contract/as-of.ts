// How recent the objects behind an operator's units are. View hashes have no order, but resource versions are ordered
// within a kind. A proxy uses them to detect that an operator replica lags behind the one it was connected to before.
//
//   seen    how far a replica has followed each kind: it has all changes up to there
//   holds   the last change that is in what it sends

import { z } from 'zod';
import { isBefore } from '#proxy/common/primitives/resource-versions.ts';

export const asOf = z.object({
  /** Versions from different clusters are not comparable. */
  cluster: z.string().max(128),
  /** By kind; where namespaces are watched one by one, by `kind/namespace`. */
  versions: z.record(z.string(), z.string()),
});
export type AsOf = z.infer<typeof asOf>;

/** Whether a replica at `seen` may be missing changes that the proxy already has. */
export function isOlder(seen: AsOf, has: AsOf | null): boolean {
  if (has === null || has.cluster !== seen.cluster) return false;
  return Object.entries(seen.versions).some(([kind, version]) => isBefore(version, has.versions[kind] ?? ''));
}

/** The later version for each kind. */
export function joined(has: AsOf | null, next: AsOf): AsOf {
  if (has === null || has.cluster !== next.cluster) return next;
  const versions = { ...has.versions };
  for (const [kind, version] of Object.entries(next.versions)) {
    if (!isBefore(version, versions[kind] ?? '')) versions[kind] = version;
  }
  return { cluster: next.cluster, versions };
}
