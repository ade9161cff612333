// Hands a planned change to the data threads, and deals with threads that crash on it. Such a change is retried once,
// because the crash may be unrelated. A unit that crashes a thread again is rejected. If that unit cannot be identified,
// all units of the change are rejected. A thread that a request may have blocked never leads to a rejection.
//
// Only the threads find out which units cannot be built. If that closes further routes (former/former-units.ts), the
// change is aborted and handed over again with their closed forms, so that no request meets the routes open.

import type { Rejection, UnitChange } from '#proxy/common/contract/messages.ts';
import type { Resolver } from '#proxy/common/primitives/net/resolver.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { PrepareStep } from '#proxy/runtime/threads/thread-messages.ts';
import type { ThreadGroup } from '#proxy/runtime/threads/threads.ts';
import { reject } from '#proxy/runtime/worker/read-unit.ts';
import type { Closures, FormerUnits } from './former/former-units.ts';
import { rejectRestOfGroups } from './pipeline-groups.ts';
import type { UpdatePlan } from './plan.ts';
import { acceptedOf, type UnitTable } from './unit-table.ts';

interface ApplyDeps {
  readonly threads: ThreadGroup;
  readonly units: UnitTable;
  readonly former: FormerUnits;
  readonly resolver: Resolver;
  readonly log: Log;
}

interface Applied {
  /** The change with the routes that it has closed and opened. */
  readonly change: UnitChange;
  readonly rejected: readonly Rejection[];
}

/** Records the change in the unit table. */
export async function applyPlan(plan: UpdatePlan, deps: ApplyDeps): Promise<Applied> {
  try {
    return await applyUntilSettled(plan, deps);
  } finally {
    await deps.threads.openListeners();
  }
}

async function applyUntilSettled(plan: UpdatePlan, deps: ApplyDeps): Promise<Applied> {
  const { threads, units, former, log } = deps;
  const refused = new Map<string, Rejection>();
  /** The units on which a thread has crashed once. Null stands for a crash on an unknown unit. */
  const suspects = new Set<string | null>();
  /** The rejections of aborted attempts. */
  const failed: Rejection[] = [];
  const known = (): Rejection[] => [...plan.rejected, ...refused.values(), ...failed];
  const withGroups = (rejected: readonly Rejection[]): Rejection[] =>
    rejectRestOfGroups(plan.change.upserts, [...known(), ...rejected], units);
  let closures = former.decide(plan.change, known());
  let applied: Applied = { change: plan.change, rejected: [] };
  const accept = (rejected: readonly Rejection[]): void => {
    applied = { change: withClosures(plan.change, closures, units), rejected: [...known(), ...rejected] };
    units.apply(applied.change, applied.rejected);
    closures.commit();
  };
  const dependents = (rejected: readonly Rejection[]): Rejection[] | null => {
    const isNew = ({ unit }: Rejection): boolean => !refused.has(unit);
    const others = withGroups(rejected);
    if (!rejected.some(isNew) && others.length === 0) return others;
    const sent = closures;
    closures = former.decide(plan.change, [...known(), ...rejected, ...others]);
    if (isSameOutcome(plan.change, [sent, closures], units)) return others;
    for (const rejection of [...rejected.filter(isNew), ...others]) failed.push(rejection);
    return null;
  };
  const step = (index: number): PrepareStep => {
    const planned = plan.step(index);
    const change = withClosures(planned.change, closures, units);
    const upserts = acceptedOf(change.upserts, new Map(failed.map((rejection) => [rejection.unit, rejection])));
    return withoutUnits({ ...planned, change: { ...change, upserts } }, refused, deps);
  };
  for (let attempt = 0; ; attempt++) {
    // With no thread running to refuse it, any change would be accepted.
    if (attempt > 0 || threads.serving === 0) await threads.started();
    const outcome = await threads.apply(step, accept, dependents);
    if (!outcome.died && outcome.isAborted) continue;
    if (!outcome.died) return applied;
    const { unit: culprit } = outcome;
    if (outcome.mayBeRequest || !suspects.has(culprit)) {
      suspects.add(culprit);
      continue;
    }
    const blamed = plan.change.upserts.filter(
      ({ name }) => !refused.has(name) && (culprit === null || culprit === name),
    );
    if (blamed.length === 0) break;
    const names = blamed.slice(0, 10).map(({ name }) => name);
    log.error({ units: names, count: blamed.length }, 'a change crashed a data thread; rejecting these units');
    for (const unit of blamed) {
      refused.set(unit.name, reject(unit, 'BuildFailed', '', 'a data thread crashed twice while building the unit'));
    }
    // Some threads may have committed the change, so the rest of each group must be rolled back too.
    for (const rejection of withGroups([])) refused.set(rejection.unit, rejection);
    closures = former.decide(plan.change, known());
  }
  // Threads keep crashing even without new units. The table that they restart with is still correct.
  accept([]);
  return applied;
}

/** Returns the same object if no route closes or opens, so that the packed form of its units can be reused. */
function withClosures(change: UnitChange, closures: Closures, { accepted, rejected }: UnitTable): UnitChange {
  if (closures.units.size === 0) return change;
  const routes = [...closures.units.values()].filter(
    ({ name, hash }) => accepted.hashOf(name) !== hash || rejected.has(name),
  );
  return { ...change, upserts: [...change.upserts.filter(({ name }) => !closures.units.has(name)), ...routes] };
}

function isSameOutcome(change: UnitChange, both: readonly [Closures, Closures], units: UnitTable): boolean {
  const [first, second] = both.map((closures) => withClosures(change, closures, units).upserts.map(({ hash }) => hash));
  return sameValue(first?.toSorted(), second?.toSorted());
}

/** The step with the refused units rolled back to their previous versions, since some threads may already serve them. */
function withoutUnits(
  step: PrepareStep,
  refused: ReadonlyMap<string, Rejection>,
  { units: { accepted }, resolver }: ApplyDeps,
): PrepareStep {
  if (refused.size === 0) return step;
  const { version, upserts, removes } = step.change;
  const names = [...refused.keys()];
  const change = {
    version,
    upserts: [
      ...upserts.filter(({ name }) => !refused.has(name)),
      ...names.flatMap((name) => accepted.get(name) ?? []),
    ],
    removes: [...removes, ...names.filter((name) => !accepted.has(name))],
  };
  return { ...step, change, resolved: resolver.current() };
}
