// While an edit of an object is refused, its previous version is retained and served. This file finds the objects that
// were removed from the same file, but that a retained version still needs.
//
// A removed object is needed if compile looks it up and a retained version mentions its name. The lookup distinguishes
// kinds: a route that names the Service `shop` does not keep the Ingress `shop`. A removed policy that targets a
// retained version is needed too, because the refused edit may have been meant to replace that protection.

import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { compile } from '#operator/compile/compile.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { FindNeeded } from '#operator/control/sources/kept-objects.ts';
import { serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { entries } from '#operator/resources/references.ts';

export function neededObjects(compiling: CompilerOptions): FindNeeded {
  return (refused, removed, find) => {
    const candidates = new Map(removed.map((object) => [keyOf(object), object]));
    const retained = [...refused];
    // Compile only looks up the backends of a route once it has found the Gateway. So each round adds the objects that
    // compile has missed, until no more are found.
    const compiled = new Map(refused.map((object) => [keyOf(object), object]));
    for (let size = 0; size < compiled.size && candidates.size > 0;) {
      size = compiled.size;
      const missed = failedLookups([...compiled.values()], compiling);
      const words = new Set(retained.flatMap(wordsOf));
      const keys = new Set(retained.map(keyOf));
      for (const key of missed) {
        const other = candidates.has(key) ? undefined : find(key);
        if (other !== undefined) compiled.set(key, other);
      }
      for (const [key, object] of candidates) {
        const isNamed = missed.has(key) && words.has(object.name);
        if (!isNamed && !targetsOf(object).some((target) => keys.has(target))) continue;
        candidates.delete(key);
        compiled.set(key, object);
        retained.push(object);
      }
    }
    return retained.slice(refused.length);
  };
}

function failedLookups(all: readonly RawObject[], compiling: CompilerOptions): ReadonlySet<string> {
  const missed = new Set<string>();
  const onMiss = (input: string, key: string): void => {
    if (input === objects.name) missed.add(key);
  };
  compile(all, { ...compiling, onMiss });
  return missed;
}

/**
 * Splits an object's values into words, because a name may be part of `namespace/name` or of a list in an annotation.
 */
function wordsOf({ spec, annotations }: RawObject): string[] {
  return JSON.stringify([spec, annotations])
    .replaceAll(/\\[nrt]/g, ' ')
    .split(/[\s"\\,/:]+/);
}

/** The keys of the objects that a policy or a GlobalFilter targets, or of the Service of an EndpointSlice. */
function targetsOf({ kind, namespace, labels, spec }: RawObject): string[] {
  if (kind === 'EndpointSlice') return [`Service/${namespace}/${labels[serviceNameLabel]}`];
  return [...entries(spec['targetRefs']), mappingOf(spec['targetRef'])].map(
    (target) => `${String(target['kind'])}/${namespace}/${String(target['name'])}`,
  );
}
