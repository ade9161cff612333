// A request as the client sent it, before its route and filters changed it. It is only recorded on routes with a cache.

import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export interface OriginalRequest {
  readonly authority: string;
  readonly target: string;
  readonly headers: HeaderList;
  /** Identifies the route and the versions of its pipelines, and with them their authentication settings. */
  readonly route: string;
  /** The client has a certificate, or a filter on its route may tell the server who the client is. */
  readonly isIdentified: boolean;
  /** The number of filters on the route that may identify the client. A client's certificate counts as one more. */
  readonly identifyingFilters?: number;
}

export interface PipelineTraits {
  readonly hash: string;
  readonly caches: boolean;
  readonly identifyingFilters: number;
}

export function originalRequestOf(
  { head, peer }: Pick<Exchange, 'head' | 'peer'>,
  path: string,
  pipelines: readonly PipelineTraits[],
): OriginalRequest {
  let route = path;
  let identifyingFilters = Number((peer.tls?.certificate ?? null) !== null);
  for (const pipeline of pipelines) {
    route += ` ${pipeline.hash}`;
    identifyingFilters += pipeline.identifyingFilters;
  }
  const { authority, target, headers } = head;
  return {
    authority,
    target,
    headers: headers.clone(),
    route,
    isIdentified: identifyingFilters > 0,
    identifyingFilters,
  };
}
