// The versions of the last compiled objects, for proxies that choose between replicas. They are copied from the source
// whenever no change is waiting to be compiled; otherwise the previous copy is used.

import type { Dated } from '#operator/fleet/publish/sessions/session.ts';
import { maxAsOfBytes } from '#operator/fleet/publish/sessions/split.ts';
import type { ObjectVersions } from '#operator/control/sources/kubernetes.ts';

export interface DatedDeps {
  readonly versions: () => ObjectVersions | null;
  readonly quiet: () => boolean;
  /** `` = not known yet. */
  readonly cluster: () => string;
}

export function datedReader({ versions, quiet, cluster }: DatedDeps): () => Dated | null {
  let last: Dated | null = null;
  return () => {
    const now = quiet() ? versions() : null;
    if (now === null || cluster() === '') return last;
    const seen = { cluster: cluster(), versions: now.seen };
    // With very many namespaces the versions would not fit in a message next to a unit, so they are omitted.
    if (JSON.stringify(seen).length > maxAsOfBytes) return null;
    last = { seen, holds: { cluster: cluster(), versions: now.emitted } };
    return last;
  };
}
