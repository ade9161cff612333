// Decides which gateway writes the `conditions` beside `classes` on an object that several gateways read, such as a
// Pipeline. Their values may differ, so one may serve an object that another refuses. No operator knows whether the
// other releases still exist, so the rules must end every conflict, and also get past the entries of removed releases:
//
//   1. A gateway without a verdict yields to a gateway with one.
//   2. A gateway that finds errors in the object, but has no route to it, yields to a gateway that finds none.
//   3. Otherwise a gateway writes whenever its own conditions change. It only corrects another gateway of lower rank.

import { type Condition, conditionReasons, conditionTypes } from '../conditions.ts';

type Conditions = readonly Condition[];

interface SharedStatus {
  readonly own: Conditions;
  /** The own conditions differ from the stored ones. */
  readonly hasChanged: boolean;
  /** The conditions of each other class. */
  readonly others: readonly Conditions[];
  /** The stored conditions beside `classes`. */
  readonly current: Conditions;
  readonly generation: number;
}

/** Reasons that do not describe the object itself, only that no proxy runs it (yet). */
export const aboutProxies: ReadonlySet<Condition['reason']> = new Set([
  conditionReasons.pending,
  conditionReasons.noProxy,
  conditionReasons.unused,
]);

/** How much a gateway knows about the object. The ranks from `refuses` upwards are verdicts. */
const ranks = { outdated: 0, unusedWithErrors: 1, hasNoProxy: 2, undecided: 3, refuses: 4, runs: 5 };

export function writesSharedConditions({ own, hasChanged, others, current, generation }: SharedStatus): boolean {
  const rank = rankOf(own, generation);
  const highest = Math.max(...others.map((other) => rankOf(other, generation)));
  if (rank < ranks.refuses && highest >= ranks.refuses) return false;
  if (rank === ranks.unusedWithErrors && highest > rank) return false;
  if (hasChanged || agree(current, own)) return true;
  return !others.some((other) => rankOf(other, generation) >= rank && agree(current, other));
}

/**
 * The conditions that a yielding gateway repeats when it writes its own entry. It cannot leave `conditions` out: the API
 * server would remove the fields that this gateway wrote last, and then refuse the incomplete conditions.
 */
export function prevailingConditions<T extends Conditions>(
  others: readonly T[],
  current: Conditions,
  generation: number,
): T | undefined {
  const ranked = others.toSorted((a, b) => rankOf(b, generation) - rankOf(a, generation));
  return ranked.find((other) => rankOf(other, generation) >= ranks.refuses && agree(current, other)) ?? ranked[0];
}

function rankOf(conditions: Conditions, generation: number): number {
  const programmed = programmedOf(conditions);
  if (programmed?.observedGeneration !== generation) return ranks.outdated;
  if (programmed.reason === conditionReasons.noProxy) return ranks.hasNoProxy;
  if (programmed.reason === conditionReasons.unused && hasErrors(conditions)) return ranks.unusedWithErrors;
  if (aboutProxies.has(programmed.reason)) return ranks.undecided;
  return programmed.status === 'True' ? ranks.runs : ranks.refuses;
}

/**
 * The conditions of an object that no route of this gateway needs. If another gateway finds no errors in the object, a
 * refusal becomes `Unused`, from which all gateways see that rule 2 applies. Otherwise `own` itself is returned.
 */
export function withoutRoute(own: Conditions, others: readonly Conditions[]): Conditions {
  const programmed = programmedOf(own);
  if (programmed?.reason !== conditionReasons.refused) return own;
  if (!others.some((other) => haveSameGeneration(own, other) && !hasErrors(other))) return own;
  const message = 'Not in use: no route of this gateway refers to this object.';
  return own.with(own.indexOf(programmed), { ...programmed, reason: conditionReasons.unused, message });
}

export function hasErrors(conditions: Conditions): boolean {
  const { accepted, resolvedRefs } = conditionTypes;
  return conditions.some(({ type, status }) => (type === accepted || type === resolvedRefs) && status === 'False');
}

export function haveSameGeneration(a: Conditions, b: Conditions): boolean {
  return programmedOf(a)?.observedGeneration === programmedOf(b)?.observedGeneration;
}

function programmedOf(conditions: Conditions): Condition | undefined {
  return conditions.find(({ type }) => type === conditionTypes.programmed);
}

/** The wording may differ, because two operators that agree must not overwrite each other. */
export function agree(current: Conditions, wanted: Conditions): boolean {
  return wanted.every(({ type, status, observedGeneration }) =>
    current.some(
      (each) => each.type === type && each.status === status && each.observedGeneration === observedGeneration,
    ),
  );
}
