// The conditions of a ServiceMesh. Sidecars run it, so the gateway's proxies do not report on it.

import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionsOf,
  holdsAny,
} from '#operator/control/status/conditions.ts';
import type { KindStatus } from '#operator/control/status/status.ts';

export const meshStatus: KindStatus = {
  kinds: ['ServiceMesh'],
  describe: (_key, input) => ({ conditions: meshConditions(input) }),
};

function meshConditions(input: ConditionInput): readonly Condition[] {
  const { units, acks } = input;
  if (units.size === 0 || acks.sessions.some((session) => holdsAny(session, units))) return conditionsOf(input);
  const { noProxy, unused } = conditionReasons;
  return conditionsOf(input).map((condition) =>
    condition.reason === unused || condition.reason === noProxy
      ? { ...condition, reason: noProxy, message: 'No sidecar of its services is connected.' }
      : condition,
  );
}
