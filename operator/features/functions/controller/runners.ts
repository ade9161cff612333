// The instances of an inline revision, from what the runners have acknowledged. Pure.

import { functionUnitName } from '#proxy/common/contract/units/function-unit.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import type { Instances } from './backend.ts';

/** `workers`: how many workers run the revision, or null if the runners have not reported it. */
export function runnerInstances(
  { namespace, revision, workers }: { namespace: string; revision: string; workers: number | null },
  acks: AckState,
): Instances {
  const unit = functionUnitName(namespace, revision);
  const runners = acks.sessions.filter((session) => !session.quarantined && session.holds(unit));
  const [rejection] = runners.flatMap(({ rejected }) => rejected.get(unit) ?? []);
  const isLoaded = runners.every((runner) => runner.applied(unit) !== undefined && !runner.rejected.has(unit));
  // The last report of a runner is still present after the runner has exited.
  const running = runners.length === 0 ? 0 : (workers ?? 0);
  return {
    isUp: runners.length > 0 && isLoaded,
    counts: workers === null ? null : { replicas: running, ready: running },
    problem: rejection === undefined ? null : { reason: rejection.code, message: rejection.message },
    awaits:
      runners.length === 0 ? `No runner of namespace ${namespace} is connected.` : 'The runner is loading the code.',
  };
}
