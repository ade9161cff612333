// Decides which gateway writes the `conditions` beside `classes` on an object that several gateways read, such as a
// Pipeline. Their values may differ, so one may serve an object that another refuses. No operator knows whether the
// other releases still exist, so the rules must end every conflict, and also get past the entries of removed releases:
//
//   1. A gateway without a verdict yields to a gateway with one.
//   2. A gateway that refuses the object, but has no route to it, yields to a gateway that runs the object.
//   3. Otherwise a gateway writes whenever its own conditions change. It only corrects another gateway of lower rank.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { type Condition, conditionReasons, conditionTypes } from '../conditions.ts';
import type { ObjectStatus } from '../object-status.ts';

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
  readonly isNeeded: () => boolean;
}

/** Reasons that do not describe the object itself, only that no proxy runs it (yet). */
export const aboutProxies: ReadonlySet<Condition['reason']> = new Set([
  conditionReasons.pending,
  conditionReasons.noProxy,
  conditionReasons.unused,
]);

/** How much a gateway knows about the object. The ranks from `refuses` upwards are verdicts. */
const ranks = { outdated: 0, hasNoProxy: 1, undecided: 2, refuses: 3, runs: 4 };

export function writesSharedConditions({
  own,
  hasChanged,
  others,
  current,
  generation,
  isNeeded,
}: SharedStatus): boolean {
  const rank = rankOf(own, generation);
  if (rank < ranks.refuses && others.some((other) => rankOf(other, generation) >= ranks.refuses)) return false;
  const isRefused = programmedOf(own)?.reason === conditionReasons.refused;
  if (isRefused && others.some((other) => isRunning(other, generation)) && !isNeeded()) return false;
  if (hasChanged || agree(current, own)) return true;
  return !others.some((other) => rankOf(other, generation) >= rank && agree(current, other));
}

function rankOf(conditions: Conditions, generation: number): number {
  const programmed = programmedOf(conditions);
  if (programmed?.observedGeneration !== generation) return ranks.outdated;
  if (programmed.reason === conditionReasons.noProxy) return ranks.hasNoProxy;
  if (aboutProxies.has(programmed.reason)) return ranks.undecided;
  return programmed.status === 'True' ? ranks.runs : ranks.refuses;
}

/** The previous generation counts too, because a refusal of an edit is known before any proxy has acknowledged that edit. */
function isRunning(conditions: Conditions, generation: number): boolean {
  const { status = 'False', observedGeneration = 0 } = programmedOf(conditions) ?? {};
  return status !== 'False' && observedGeneration >= generation - 1;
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

/** Whether a route of this gateway has a finding about the refused object `key`, also by way of other shared objects. */
export function isNeededByRoute(key: string, statuses: ReadonlyMap<string, ObjectStatus>, kinds: Kinds): boolean {
  const leadsToKey = ({ object, facts }: Diagnostic): boolean =>
    keyOf(object) === key || facts?.related === key || (facts?.cause !== undefined && leadsToKey(facts.cause));
  return statuses
    .values()
    .some(({ object, diagnostics }) => diagnostics.some(leadsToKey) && kinds.get(object.kind)?.status !== 'classes');
}
