// Whether an object may rely on another for its protection. Only compile knows for sure, so these rules judge unvalidated
// objects and err towards yes, which only costs a wait (change-order.ts).

import { textOf } from '#proxy/common/primitives/mapping.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { kindsWithFilters, partsAt } from '#operator/resources/parts.ts';

/** Returns the test of whether `object` may rely on another object. It leaves out the protections of a whole class or Gateway. */
export function relianceOf(kinds: Kinds, object: RawObject): (other: RawObject) => boolean {
  const hosts = hostsOf(kinds, object);
  if (hosts === undefined) return (other) => names(kinds, object, other);
  // Each kind of route has its own ways to name filters and backends, so every word counts as a name.
  const annotations = kinds.get(object.kind)?.usedAnnotations?.(object.annotations) ?? {};
  const words = new Set([JSON.stringify(object.spec), ...Object.values(annotations)].join().split(/[^\w.-]+/));
  return (other) => {
    if (object.namespace !== other.namespace && !words.has(other.namespace)) return false;
    if (kindsWithFilters.has(other.kind)) return words.has(other.name);
    if (partsAt(other.spec, 'targetRefs', 'targetRef').length > 0) return true;
    // A route gets the requests that a more specific, protected route of its host does not take yet.
    return (hostsOf(kinds, other) ?? []).some((host) => host === '*' || hosts.includes('*') || hosts.includes(host));
  };
}

export function names(kinds: Kinds, object: RawObject, other: RawObject): boolean {
  if (object.namespace !== other.namespace) return false;
  const named = [...(kinds.get(object.kind)?.namedObjects?.(object.spec) ?? [])];
  return named.some(({ kind, name }) => kind === other.kind && name === other.name);
}

/** Undefined for a kind without hosts. `*` stands for any pattern, and for a rule without a host. */
function hostsOf(kinds: Kinds, { kind, spec }: RawObject): string[] | undefined {
  if ('targetRefs' in spec) return undefined;
  const hosts = kinds.get(kind)?.explain?.hosts?.(spec);
  if (hosts?.length === 0) return ['*'];
  return hosts?.map((host) => (/^[\w.-]+$/.test(textOf(host)) ? textOf(host).toLowerCase() : '*'));
}
