// Closes the routes of a class or Gateway while a GlobalFilter that it requires does not cover them. No route names such a
// GlobalFilter, so without a requirement its absence would go unnoticed.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { keyOf, parseKey, titleOf } from '#operator/resources/object.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import type { Requirement } from '#operator/resources/required-filters.ts';
import type { InputKind, Reader } from '../engine/graph.ts';
import { classOwner } from '../targets.ts';
import { globalFilterStateCell } from './pipelines.ts';

/** The value of `--required-filters`. Key: ``. */
export const classRequirements: InputKind<readonly Requirement[]> = {
  name: 'class-requirements',
  level: 0,
  absent: [],
  constant: true,
};

export interface RequiredFilters {
  /** The class or listener, for messages. */
  readonly by: string;
  /** Where the GlobalFilters must be. */
  readonly namespace: string;
  readonly names: readonly string[];
}

/** Returns an entry for a route's cover for each required GlobalFilter that `present` lacks. The entry closes the route. */
export function missingFilters(read: Reader, present: readonly { readonly key: string }[], required: RequiredFilters) {
  const { by, namespace, names } = required;
  const absent = [...new Set(names)].filter((name) => !present.some(({ key }) => parseKey(key).name === name));
  return absent.slice(0, maxReported).map((name) => {
    const filter = { kind: 'GlobalFilter', namespace, name: name.slice(0, 253) };
    const key = keyOf(filter);
    const found = read.get(globalFilterStateCell, key);
    const isMissing = found.state === 'missing';
    const [problem, remedy] = isMissing
      ? ['does not exist or cannot be read', 'create it in that namespace, or correct the required name']
      : ['does not target it', "add the target to the GlobalFilter's `targetRefs`"];
    const message = `${by} requires ${titleOf(filter)}, which ${problem}, so this route answers 503; ${remedy}`;
    return { ...found, key, state: 'missing' as const, unmet: { message, facts: { related: key, isMissing } } };
  });
}

const maxReported = 16;

/** A requirement with a misspelt class concerns no route, so only the GlobalFilter can report it. */
export function untargetedClasses(read: Reader, filter: Origin, targets: readonly PolicyTarget[]): Diagnostic[] {
  return read.get(classRequirements, '').flatMap(({ scope, name }) => {
    if (scope === '' || name !== filter.name || classOwner(read, filter.namespace) !== filter.namespace) return [];
    if (targets.some((target) => target.kind === 'IngressClass' && target.name === scope)) return [];
    const message = `\`requiredFilters\` (\`--required-filters\`) names this object for IngressClass ${scope}, which it does not target; add that target, or correct the class there`;
    return diagnostic('RequirementMisplaced', filter, 'spec.targetRefs', message);
  });
}
