// Warnings about protections without effect that only show when an object is compiled together with the stored objects
// that it names. Their number is limited, so that the cost of a review does not grow with the cluster.

import { compile, type CompilerOptions } from '#operator/compile/compile.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/contract/diagnostics.ts';
import { references } from './missing-references.ts';

const maxObjects = 32;

const kinds: ReadonlySet<string> = new Set(['Pipeline', 'GlobalFilter', 'Filter', 'FunctionSpec']);

const codes: ReadonlySet<Diagnostic['code']> = new Set([
  'FilterNeverRuns',
  'FilterRefusesTooLate',
  'PipelineNeverResponds',
  'LimitNeverApplies',
  'AddressListBypassed',
]);

export function jointWarnings(
  object: RawObject,
  find: (key: string) => RawObject | undefined,
  options: CompilerOptions,
): Diagnostic[] {
  const all = new Map([[keyOf(object), object]]);
  // The loop also visits the objects that it adds.
  for (const holder of all.values()) {
    for (const { kind, name } of references(holder)) {
      if (all.size > maxObjects) break;
      const found = kinds.has(kind) ? find(keyOf({ kind, namespace: object.namespace, name })) : undefined;
      if (found !== undefined) all.set(keyOf(found), found);
    }
  }
  if (all.size === 1) return [];
  return (compile([...all.values()], options).diagnostics.get(keyOf(object)) ?? []).filter(({ code }) =>
    codes.has(code),
  );
}
