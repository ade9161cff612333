// Adapts conditions to kstatus, the convention by which Helm 4 and Flux wait for objects (kubernetes-sigs/cli-utils):
//
//   InProgress  `status.observedGeneration` differs from the generation, Reconciling is true, or Ready is not true
//   Failed      Stalled is true
//   Current     otherwise
//
// Both conditions are derived from the others, so a kind needs no code for them. They are absent while they are false.

import { diagnosticCodes } from '#proxy/common/contract/diagnostics.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { type Condition, conditionReasons, conditionTypes, intendedReasons } from '../conditions.ts';

/** The `observedGeneration` that the CRDs give to an object until an operator writes its status. */
export const unobservedGeneration = 0;

const { accepted, resolvedRefs, programmed, resourcesReady, routed, ready, reconciling, stalled } = conditionTypes;

export const kstatusTypes: ReadonlySet<string> = new Set([reconciling, stalled]);

/** The first of these conditions that is not met gives the reason. A missing reference also makes the later ones false. */
const decisive = [accepted, resolvedRefs, resourcesReady, programmed, routed, ready];

/** Causes that pass without an edit of the object: the diagnostics that say so, and states of proxies and workloads. */
const transientReasons: ReadonlySet<string> = new Set([
  ...Object.entries(diagnosticCodes).flatMap(([code, entry]) =>
    'isTransient' in entry && entry.isTransient ? code : [],
  ),
  'NoProxy',
  'NoGateway',
  'ConfigMissing',
  'Unschedulable',
  'KnativeNotInstalled',
]);

export function withKstatus(conditions: readonly Condition[], kind?: ResourceKind): readonly Condition[] {
  const unmet = decisive
    .flatMap((type) => conditions.filter((each) => each.type === type))
    .filter(({ status, reason }) => status !== 'True' && !intendedReasons.has(reason))
    .filter(({ reason }) => kind?.runsInSidecars !== true || reason !== conditionReasons.noProxy);
  const cause = unmet.find(({ status }) => status === 'False') ?? unmet[0];
  // An unused or stopped object is in its desired state, but kstatus would wait for as long as its Ready is false.
  if (cause === undefined) return conditions.map((each) => (each.type === ready ? { ...each, status: 'True' } : each));
  return [...conditions, { ...cause, type: isStalled(cause) ? stalled : reconciling, status: 'True' }];
}

/** If only Ready is false, a server such as a registry or a CA has failed, and the operator retries. */
function isStalled({ type, status, reason }: Condition): boolean {
  return status === 'False' && type !== resolvedRefs && type !== ready && !transientReasons.has(reason);
}
