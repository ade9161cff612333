// The status of an object whose newest version waits for a Secret or ConfigMap (sources/held-objects.ts).

import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ObjectWait } from '#operator/control/sources/object-event.ts';
import { ownGroup } from '#operator/resources/index.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { parseKey, titleOf } from '#operator/resources/object.ts';
import { type Condition, conditionReasons, conditionTypes } from './conditions.ts';
import type { ObjectStatus } from './object-status.ts';

const unknownTypes = [conditionTypes.accepted, conditionTypes.resolvedRefs, conditionTypes.programmed];

/** `served` is the status of the previous version, if there is one, and `hasUnits` tells whether that version runs. */
export function statusOfWait(
  wait: ObjectWait,
  served: ObjectStatus | undefined,
  kind: ResourceKind | undefined,
  hasUnits: boolean,
): ObjectStatus | undefined {
  const { namespace, name, generation: observedGeneration } = wait.object;
  const object = { kind: wait.object.kind, namespace, name };
  const inputs = wait.inputs.map((key) => titleOf(parseKey(key))).join(', ');
  const message =
    inputs === ''
      ? 'the newest version waits for earlier changes that may protect it, or replace what it removes'
      : `the newest version waits until the operator has read the changed ${inputs}`;
  const diagnostics = [...(served?.diagnostics ?? []), diagnostic('InputPending', object, '', message)];
  // Only compile can tell whether an Ingress or an object of the Gateway API belongs to this gateway.
  if (kind?.group !== ownGroup) return served && hasUnits ? { ...served, diagnostics } : served;
  const reason = conditionReasons.of('InputPending');
  const unknown = unknownTypes.map((type): Condition => ({
    type,
    status: 'Unknown',
    reason,
    message,
    observedGeneration,
  }));
  const others = served?.conditions.filter(({ type }) => !unknownTypes.includes(type)) ?? [];
  return { ...served, object, diagnostics, conditions: [...unknown, ...others] };
}
