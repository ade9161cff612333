// A replica is stale once a required watch has been failing for `staleAfterMs`, whatever the error. Metrics, the hand-over of
// proxies and the commands all use this one definition. `source` is null for a folder of manifests, which is never stale.

import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { staleAfterMs } from '#proxy/common/contract/messages.ts';
import type { KubernetesSource } from './kubernetes.ts';
import type { RequiredFailure } from './watch-trouble.ts';

type Source = Pick<KubernetesSource, 'failures'> | null;

function staleWatches(source: Source): RequiredFailure[] {
  return source?.failures().filter(({ ms }) => ms >= staleAfterMs) ?? [];
}

/** How long the longest-failing watch has been failing, or 0 unless the replica is stale. */
export function staleMsOf(source: Source): number {
  return Math.round(staleWatches(source)[0]?.ms ?? 0);
}

/** The kinds that are stale although the API server responds. In an outage, no other replica knows more. */
export function stalledKinds(source: Source, client: Pick<ApiClient, 'reach'> | null): string[] {
  return client?.reach.state === 'away' ? [] : staleWatches(source).map(({ kind }) => kind);
}

/** Since when the replica has been stale, why, and the remedy. It is `` unless the replica is stale. */
export function staleLine(source: Source, wallClock: number): string {
  const [longest] = staleWatches(source);
  if (longest === undefined) return '';
  const since = new Date(wallClock - longest.ms).toISOString().replace(/\.\d+/, '');
  return `the operator has been missing changes since ${since}, because ${longest.line}`;
}
