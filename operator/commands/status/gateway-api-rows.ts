// Reads the status that the operator stored in an object of the Gateway API, for `easegress status`.

import { z } from 'zod';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { inUseType } from '#operator/dialects/gateway-api/status/describe.ts';
import { type ConditionRow, conditionRow } from '../input/read-debug.ts';

const conditions = z.array(conditionRow).catch([]);
const entries = z.array(z.object({ controllerName: z.string(), conditions })).catch([]);

const storedStatus = z.object({
  conditions,
  addresses: z.array(z.object({ value: z.string() })).catch([]),
  parents: entries,
  ancestors: entries,
});

export interface GatewayApiRow {
  readonly conditions: readonly ConditionRow[];
  readonly addresses: readonly string[];
  readonly outdated: boolean;
}

/** `checked` is the status that this command computed, and `status` is the one stored in the cluster. */
export function gatewayApiRow(
  checked: Pick<ObjectStatus, 'conditions' | 'gatewayApi'>,
  status: unknown,
  { controllers, generation }: { readonly controllers: readonly (string | null)[]; readonly generation: number },
): GatewayApiRow {
  const stored = storedStatus.parse(status);
  const ours = [...stored.parents, ...stored.ancestors].filter(({ controllerName }) =>
    controllers.includes(controllerName),
  );
  const all = [...stored.conditions, ...ours.flatMap((entry) => entry.conditions)];
  const { gatewayApi: wanted } = checked;
  // A route without a Gateway and a policy that no route uses get no status.
  if (all.length === 0 && (wanted === undefined || ('entries' in wanted && wanted.entries.length === 0))) {
    return {
      conditions: checked.conditions.filter(({ type }) => type !== 'Programmed'),
      addresses: [],
      outdated: false,
    };
  }
  return {
    conditions: worstOf(all),
    addresses: stored.addresses.map(({ value }) => value),
    outdated: !all.some(({ observedGeneration }) => observedGeneration === generation),
  };
}

/** A route or policy has conditions for each Gateway. For each type, a failing condition takes precedence. */
function worstOf(all: readonly ConditionRow[]): ConditionRow[] {
  const unused = all.find(({ type }) => type === inUseType);
  return ['Accepted', 'ResolvedRefs', 'Programmed'].flatMap((type) => {
    const some = all.filter((condition) => condition.type === type);
    // A route that its parent does not use has no condition Programmed, so the condition InUse is shown in its place.
    const fallback = type === 'Programmed' && unused !== undefined ? { ...unused, type } : [];
    return some.find(({ status }) => status !== 'True') ?? some[0] ?? fallback;
  });
}
