// Warns about references to objects that do not exist yet. They are legal, since objects may arrive in any order, but a
// typo looks the same. Each name costs one lookup. Secrets are skipped, because unreferenced ones are not known.

import type { FindObject, Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';

/** Limits on the names looked up and on those reported. */
const maxNames = 10_000;
const maxReported = 8;

export function missingReferences(object: RawObject, find: FindObject, kinds: Kinds): string[] {
  const { namespace } = object;
  const seen = new Set<string>();
  const told: string[] = [];
  for (const { kind, name, path, result } of kinds.get(object.kind)?.namedObjects?.(object.spec) ?? []) {
    const key = keyOf({ kind, namespace, name });
    if (seen.has(key)) continue;
    seen.add(key);
    if (seen.size > maxNames || told.length >= maxReported) break;
    if (find(key) !== undefined) continue;
    told.push(`${path}: ${kind} ${namespace}/${name.slice(0, 253)} does not exist yet; ${result} until it does`);
  }
  return told;
}
