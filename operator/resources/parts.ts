// The parts of an unvalidated object whose removal may leave requests unserved or unprotected: hosts, paths, backends,
// targets, filters and protecting annotations. control/sources/change-order.ts keeps such a removal behind its replacement.
//
// Each protection is listed twice: by its name in `protections`, and with its settings in `parts`. An edit of the settings
// therefore keeps the protection and gains a part, so that a withdrawn key or a shorter list of addresses does not wait.

import { mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { ResourceKind } from './kind.ts';
import type { RawObject } from './object.ts';

/**
 * Returns one text for each value at these paths, such as `rules.paths.path`. A path leads through all items of a list,
 * and a final `*` stands for the names of a mapping's fields. A value below a `host` is another part on another host.
 */
export function partsAt(spec: unknown, ...paths: readonly string[]): string[] {
  const visit = (value: unknown, [field, ...below]: readonly string[], label: string): string[] =>
    [value ?? []].flat().flatMap((item) => {
      if (field === undefined) return `${label} ${JSON.stringify(item)}`;
      const member = field === '*' ? Object.keys(mappingOf(item)) : memberOf(item, field);
      return visit(member, below, `${label} ${textOf(memberOf(item, 'host'))}.${field}`);
    });
  return paths.flatMap((path) => visit(spec, path.split('.'), ''));
}

/** Whether `after` lacks a part of `before`. A part that several rules have counts once for each rule. */
export function losesPart(kind: ResourceKind, before: RawObject, after: RawObject): boolean {
  return hasMore(partsOf(kind, before), partsOf(kind, after));
}

/**
 * Whether an edit gains a part. Such an edit goes ahead of waiting objects, because later edits may rely on the new part.
 * An edit that loses a protection and gains no other protection is not an addition, whatever else it gains.
 */
export function isAddition(kind: ResourceKind, before: RawObject, after: RawObject): boolean {
  const [former, current] = [protectionsOf(kind, before), protectionsOf(kind, after)];
  return hasMore(former, current) ? hasMore(current, former) : losesPart(kind, after, before);
}

function hasMore(parts: readonly string[], others: readonly string[]): boolean {
  const left = Map.groupBy(others, String);
  return parts.some((part) => left.get(part)?.pop() === undefined);
}

function partsOf(kind: ResourceKind, object: RawObject): string[] {
  return [...(kind.parts?.(object) ?? []), ...protectionsOf(kind, object)];
}

const kindsWithFilters: ReadonlySet<string> = new Set(['Pipeline', 'Filter', 'GlobalFilter']);

/**
 * The parts that may refuse requests. Every Pipeline, Filter or GlobalFilter that the object names is included, because
 * only compile knows what the named object does.
 */
export function protectionsOf({ protections, namedObjects }: ResourceKind, object: RawObject): string[] {
  const named = [...(namedObjects?.(object.spec) ?? [])].filter(({ kind }) => kindsWithFilters.has(kind));
  return [...(protections?.(object) ?? []), ...named.map(({ kind, name }) => `${kind}/${name}`)];
}

/** The part that stands for a route's backend, if that is a Service in the route's namespace. */
export function servicePart(name: unknown): string {
  return `Service/${textOf(name)}`;
}
