// Builds `status.ancestors` of BackendPolicies, and of GlobalFilters with `targetRefs`, in the form that the Gateway
// API defines for policies (GEP-713).

import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { isHeldBack } from '#operator/compile/bugs.ts';
import type { Ancestor } from '#operator/compile/targets.ts';
import { type Condition, conditionReasons, conditionsOf } from './conditions.ts';
import type { KindStatus } from './status.ts';

const kinds = ['GlobalFilter', 'BackendPolicy'];

export function ancestorStatus(): KindStatus {
  const known = new Map<string, readonly Ancestor[]>();
  return {
    kinds,
    *take({ delta }) {
      for (const [key, facts] of delta?.facts ?? []) {
        if (!kinds.some((kind) => key.startsWith(`${kind}/`))) continue;
        if (facts === null) known.delete(key);
        // Type-safe because the facts of these kinds are always their ancestors.
        else known.set(key, facts as readonly Ancestor[]);
        yield key;
      }
    },
    describe(key, input) {
      const ancestors = known.get(key)?.map(({ reason, message, ...ancestor }) => {
        const status = reason === 'Accepted' ? 'True' : 'False';
        return {
          ...ancestor,
          conditions: [{ type: 'Accepted', status, reason, message, observedGeneration: input.generation }],
        };
      });
      // The ancestors of a change that is held back would describe the previous version.
      if (ancestors === undefined || isHeldBack(input.diagnostics)) return null;
      const conditions = conditionsOf(input);
      return {
        conditions: key.startsWith('BackendPolicy/') ? conditions.map(inPolicyWords) : conditions,
        fields: { ancestors },
      };
    },
  };
}

/** No object refers to a policy, so the usual text for an unused object would mislead. */
function inPolicyWords(condition: Condition): Condition {
  if (condition.reason !== conditionReasons.unused) return condition;
  return { ...condition, message: 'Not in use: no route leads to a Service through its targets.' };
}

/**
 * Returns the ancestors to store. The entries of other controllers for the same generation are kept. The list is sorted
 * by controller, so that all operators write the same list. `time` becomes the `lastTransitionTime` of changed
 * conditions.
 */
export function mergedAncestors(
  own: readonly Mapping[],
  stored: readonly Mapping[],
  { generation, time }: { readonly generation: number; readonly time: string },
): Mapping[] {
  const controllerOf = (entry: Mapping): string => String(entry['controllerName']);
  const conditionOf = (entry: Mapping | undefined): Mapping => mappingsIn(entry?.['conditions'])[0] ?? {};
  const ours = new Set(own.map(controllerOf));
  const others = stored.filter(
    (entry) => !ours.has(controllerOf(entry)) && conditionOf(entry)['observedGeneration'] === generation,
  );
  // A gateway cannot see every target of another gateway, for example if only the other one serves the Gateway API.
  const isMissing = (entry: Mapping): boolean => conditionOf(entry)['reason'] === 'TargetNotFound';
  const isFoundByOther = (entry: Mapping): boolean =>
    others.some((other) => !isMissing(other) && sameValue(other['ancestorRef'], entry['ancestorRef']));
  const reported = own.filter((entry) => !isMissing(entry) || !isFoundByOther(entry));
  const dated = reported.map((entry) => {
    const former = conditionOf(
      stored.find((one) => ours.has(controllerOf(one)) && sameValue(one['ancestorRef'], entry['ancestorRef'])),
    );
    const condition = conditionOf(entry);
    const lastTransitionTime = former['status'] === condition['status'] ? former['lastTransitionTime'] : time;
    return { ...entry, conditions: [{ ...condition, lastTransitionTime }] };
  });
  return [...others, ...dated].toSorted((a, b) => controllerOf(a).localeCompare(controllerOf(b), 'en'));
}
