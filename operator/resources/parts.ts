// The parts of an unvalidated object whose removal may leave requests unserved or unprotected: hosts, paths, targets,
// filters and protecting annotations. control/sources/change-order.ts keeps such a removal behind its replacement.
// Settings, keys and addresses are no parts, so that withdrawing them never waits.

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

/** The fields of all kinds that say which requests an object takes, and where it sends them. */
const reachPaths = [
  'ingressClassName',
  'parentRefs',
  'hostnames',
  'port',
  'defaultBackend',
  'route.hosts',
  ...['hosts', 'hostRegexp', 'matches', 'backendRefs.name', 'http.paths'].map((field) => `rules.${field}`),
  ...['path', 'pathPrefix', 'pathRegexp', 'methods', 'backend'].map((field) => `rules.paths.${field}`),
  ...['servers.url', 'service', 'serviceName'].map((field) => `filters.pools.${field}`),
];

/** Whether `after` has a parent, host, path or backend that `before` lacks. */
export function reachesFurther(before: RawObject, after: RawObject): boolean {
  return hasMore(partsAt(after.spec, ...reachPaths), partsAt(before.spec, ...reachPaths));
}

function hasMore(parts: readonly string[], others: readonly string[]): boolean {
  const left = Map.groupBy(others, String);
  return parts.some((part) => left.get(part)?.pop() === undefined);
}

export const kindsWithFilters: ReadonlySet<string> = new Set(['Pipeline', 'Filter', 'GlobalFilter']);

function partsOf({ parts, namedObjects }: ResourceKind, object: RawObject): string[] {
  const named = [...(namedObjects?.(object.spec) ?? [])].filter(({ kind }) => kindsWithFilters.has(kind));
  return [...(parts?.(object) ?? []), ...named.map(({ kind, name }) => `${kind}/${name}`)];
}
