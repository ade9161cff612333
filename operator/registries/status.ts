// The status of a ServiceRegistry. No proxy runs one, so it has `Ready` in place of `Programmed`.

import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionsOf,
  conditionTypes,
} from '#operator/status/conditions.ts';
import type { Described } from '#operator/status/status.ts';
import type { RegistryState } from './watcher.ts';

export type FurtherCondition = Omit<Condition, 'observedGeneration'>;

/** `watched` is null if the object cannot be used. */
export function describeRegistry(
  input: ConditionInput,
  watched: RegistryState | null,
  services: number,
  further: readonly Condition[],
): Described {
  const conditions = conditionsOf(input).filter(({ type }) => type !== conditionTypes.programmed);
  const ready = { type: conditionTypes.ready, observedGeneration: input.generation };
  if (watched === null) {
    const message = 'The object has errors, so pools keep the instances that they have.';
    conditions.push({ ...ready, status: 'False', reason: conditionReasons.refused, message });
    return { conditions, fields: { state: 'stale', services } };
  }
  const { state, reason, message } = watched;
  const status = state === 'live' ? 'True' : reason === 'Syncing' ? 'Unknown' : 'False';
  conditions.push({ ...ready, status, reason: conditionReasons.named(reason), message }, ...further);
  return { conditions, fields: { state, services } };
}
