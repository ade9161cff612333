// Reduces a document to what requests depend on, which is often a twentieth of it, so that it fits into a ConfigMap.

import type { ApiDocument } from '#operator/features/openapi/compile/document.ts';
import { annotations } from '#operator/features/openapi/compile/schemas.ts';
import { isMapping, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';

const uncheckedFields: ReadonlySet<string> = new Set(['responses', 'callbacks', 'tags', 'encoding']);

export function pruned({ root, used }: ApiDocument): Mapping {
  /** Copies a needed value. Of any other, it keeps only the parts that a `$ref` points to, or returns undefined. */
  const copy = (value: unknown, isNeeded: boolean): unknown => {
    if (Array.isArray(value)) {
      const items = value.map((item) => copy(item, isNeeded));
      return isNeeded || items.some((item) => item !== undefined) ? items.map((item) => item ?? null) : undefined;
    }
    if (!isMapping(value)) return isNeeded ? value : undefined;
    const isUsed = used.has(value);
    const members = Object.entries(value).flatMap(([name, member]) => {
      const isRule = !(annotations.has(name) || uncheckedFields.has(name) || name.startsWith('x-'));
      const kept = copy(member, isUsed ? isRule : isNeeded || name === '$id');
      return kept === undefined ? [] : [[name, kept] as const];
    });
    return isNeeded || isUsed || members.length > 0 ? Object.fromEntries(members) : undefined;
  };
  const { openapi, servers = [], security = [], paths, ...rest } = root;
  return { openapi, servers, security, paths: copy(paths, true), ...mappingOf(copy(rest, false)) };
}
