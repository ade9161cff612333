// What Envoy does to a request before its filters run. A filter only declares these rules, and the request path applies
// them (proxy/runtime/request/envoy-edge.ts), so the filter's place in a flow does not matter.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export interface Edge {
  readonly escapedSlashes: 'redirect' | 'unescape' | 'keep' | 'reject';
  readonly mergeSlashes: boolean;
  /** What happens to a header with an underscore in its name. */
  readonly underscores: 'allow' | 'drop' | 'reject';
  /** Trusted peers may send the headers that otherwise only Envoy sets. */
  readonly keepPeerHeaders?: boolean | undefined;
  /** Changes the headers that the router and all filters see. */
  readonly editHeaders: ((headers: HeaderList) => void) | null;
  /** A later edge of the same route that is not overridable replaces this edge. */
  readonly overridable: boolean;
}

/** Of two edges on a route, in the order of their pipelines, returns the edge that applies. */
export function prevailingEdge(earlier: Edge | null, later: Edge | null | undefined): Edge | null {
  return earlier === null || (earlier.overridable && later?.overridable === false) ? (later ?? null) : earlier;
}
