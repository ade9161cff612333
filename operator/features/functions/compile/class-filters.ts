// A function can take over a path of a host that Ingresses serve. That path must not lose the GlobalFilters of their class.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import type { Cover } from '#operator/compile/pipelines/global-filters.ts';
import { classCover } from '#operator/dialects/ingress/compile/attached.ts';
import { memberOrigin } from '#operator/dialects/ingress/compile/member-id.ts';
import { servedMembers } from '#operator/dialects/ingress/compile/order.ts';
import type { IngressSpec } from '#operator/dialects/ingress/resources/ingress.ts';

/** The GlobalFilters of the classes of all Ingresses on a host. Key: the key of the host's table. */
export const hostCoverCell: CellKind<Cover> = {
  name: 'function-host-cover',
  level: levels.hostTables,
  same: sameValue,
  compute(host, read) {
    const own = ingressesOn(read, host);
    // A function with an exact host takes that whole host from the Ingresses with a wildcard.
    const wildcard = host.replace(/^[^.* ]+\./, '*.');
    const all = (own.length > 0 ? own : ingressesOn(read, wildcard)).flatMap((spec) => classCover(read, spec));
    return [...new Map(all.map((filter) => [filter.key, filter])).values()];
  },
};

function ingressesOn(read: Reader, host: string): IngressSpec[] {
  return [...servedMembers(read, host)].flatMap(([, { id }]) => {
    const { kind, namespace, name } = memberOrigin(id);
    return kind === 'Ingress' ? (find(read, kind, namespace, name)?.object?.spec ?? []) : [];
  });
}
