// The keys that decide whether one version of an upstream can reuse the connections of the previous version.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { Pool } from './pool.ts';

export interface KeyedPool {
  /** Everything that distinguishes this pool's connections from another's. */
  readonly key: string;
  readonly pool: Pool;
}

export function byKey(pools: readonly KeyedPool[]): Map<string, KeyedPool> {
  return new Map(pools.map((keyed) => [keyed.key, keyed]));
}

export function sameTls(a: UpstreamContent, b: UpstreamContent): boolean {
  return (
    a.tls.verify === b.tls.verify &&
    a.tls.mesh === b.tls.mesh &&
    a.tls.ca === b.tls.ca &&
    a.tls.serverName === b.tls.serverName &&
    a.tls.subjectAltNames?.join(' ') === b.tls.subjectAltNames?.join(' ') &&
    a.tls.certificate === b.tls.certificate &&
    a.tls.key === b.tls.key
  );
}
