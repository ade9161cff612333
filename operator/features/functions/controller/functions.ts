// Everything that the operator does for functions besides compiling them. The status table drives it: whenever a function's
// status is computed, its backend checks whether a revision or workload has to change.
//
//   objects ─▶ table ─▶ status ─▶ backend ─▶ revisions, workloads ─▶ objects
//                         ▲  └──▶ cron
//                  acks, workloads

import type { AckState } from '#operator/fleet/publish/acks.ts';
import { functionUnitName } from '#proxy/common/contract/units/function-unit.ts';
import { functionKind } from '../resources/spec.ts';
import type { Condition, ConditionInput } from '#operator/control/status/conditions.ts';
import type { Described } from '#operator/control/status/object-status.ts';
import type { KindStatus, StatusChange } from '#operator/control/status/status.ts';
import { urlsOf } from './addresses.ts';
import type { Backend, BackendDeps, Instances } from './backend.ts';
import { type Caller, callFunction } from './cron-call.ts';
import { CronTriggers, type CronDeps } from './cron.ts';
import { latestReady } from './revisions.ts';
import { functionStatus, functionSummary, isNotPublic, routeFaultOf } from './status.ts';
import { FunctionTable, type KnownFunction, type TableOptions } from './table.ts';

export interface FunctionsDeps extends TableOptions, Caller, Omit<CronDeps, 'call' | 'obstacle'> {
  readonly backend: (deps: BackendDeps) => Backend;
  /** Public addresses of the gateway. */
  readonly published: () => readonly string[];
  /** The function's status as stored in the API server. */
  readonly stored: (key: string) => Readonly<Record<string, unknown>> | undefined;
  /** The number of workers of an inline revision; null if its runners have not reported it. */
  readonly workers: (namespace: string, revision: string) => number | null;
  /** Triggers recomputation of these functions' statuses. */
  readonly refresh: (keys: readonly string[]) => void;
}

/** What was found when a function's status was last computed. */
export interface Finding {
  readonly known: KnownFunction;
  readonly conditions: readonly Condition[];
  readonly instances: ReadonlyMap<string, Instances>;
  readonly proxies: number;
  /** Why requests for the function's route do not reach the function, or null if they do. */
  readonly routeFault: string | null;
}

export class Functions implements KindStatus, AsyncDisposable {
  readonly kinds = [functionKind.kind];
  readonly summary = functionSummary;
  readonly cron: CronTriggers;
  private readonly deps: FunctionsDeps;
  private readonly table: FunctionTable;
  private readonly backend: Backend;
  private readonly described = new Map<string, Finding>();
  private readonly stale = new Set<string>();
  private ended = false;

  constructor(deps: FunctionsDeps) {
    this.deps = deps;
    this.table = new FunctionTable(deps);
    this.backend = deps.backend({
      table: this.table,
      isUp: (key, { name }) => this.described.get(key)?.instances.get(name)?.isUp === true,
      proxiesOf: (key) => this.described.get(key)?.proxies ?? 0,
      changed: (key) => this.changed(key),
    });
    this.cron = new CronTriggers({
      ...deps,
      call: (call, signal) => callFunction(call, deps, signal),
      obstacle: (key) => this.obstacle(key),
    });
  }

  get all(): Iterable<Finding> {
    return this.described.values();
  }

  take({ objects = [] }: StatusChange): Iterable<string> {
    const affected = this.table.take(objects);
    for (const key of affected) {
      const known = this.table.get(key);
      const spec = known?.spec ?? null;
      this.cron.set(key, known === undefined || spec?.state !== 'running' ? null : { ...known, spec });
      if (known !== undefined) continue;
      this.described.delete(key);
      this.backend.reconcile(key);
    }
    return affected;
  }

  describe(key: string, all: ConditionInput, stored: readonly Condition[]): Described | null {
    const known = this.table.get(key);
    if (known === undefined) return null;
    const { namespace, spec, revisions } = known;
    const code = functionUnitName(namespace, '');
    const units = new Map([...all.units].filter(([name]) => !name.startsWith(code)));
    const input = { ...all, units, previous: this.previousOf(known, stored) };
    const instances = this.instancesOf(known, all);
    const urls =
      spec === null || isNotPublic(all) ? [] : urlsOf({ ...known, spec }, this.deps.gateway, this.deps.published());
    const refusal = this.backend.refusal(known);
    const mirrored = spec?.runtime === 'knative' ? this.backend.mirrored(known) : null;
    const { conditions, fields } = functionStatus({ known, input, instances, urls, refusal, mirrored });
    const names = [...units.keys()];
    const proxies = all.acks.sessions.filter(({ holds }) => names.some((name) => holds(name))).length;
    const routeFault = routeFaultOf(input, spec, this.deps.objectOf(key)?.refusedEdit ?? []);
    this.described.set(key, { known, conditions, instances, proxies, routeFault });
    this.backend.reconcile(key);
    return { conditions, fields: spec !== null && instances.size < revisions.length ? null : fields };
  }

  /** Schedules recomputation of one function's status, or of all functions' statuses. */
  changed(key?: string): void {
    if (this.stale.size === 0) queueMicrotask(() => this.refresh());
    for (const each of key === undefined ? this.table.keys() : [key]) this.stale.add(each);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended = true;
    this.cron[Symbol.dispose]();
    await this.backend[Symbol.asyncDispose]();
  }

  private refresh(): void {
    const keys = [...this.stale];
    this.stale.clear();
    if (!this.ended && keys.length > 0) this.deps.refresh(keys);
  }

  /** A revision that becomes ready changes the route within one generation, so earlier acks no longer count. */
  private previousOf({ key, spec, revisions }: KnownFunction, stored: readonly Condition[]): readonly Condition[] {
    const latest = latestReady(revisions)?.name;
    const last = this.described.get(key);
    return [
      ...(last !== undefined && latestReady(last.known.revisions)?.name === latest ? last.conditions : []),
      ...(spec?.runtime === 'knative' || this.deps.stored(key)?.['latestReadyRevision'] === latest ? stored : []),
    ];
  }

  /** Revisions whose workloads have not been listed yet are left out. */
  private instancesOf(known: KnownFunction, { acks }: ConditionInput): ReadonlyMap<string, Instances> {
    const { namespace, spec, revisions } = known;
    const instances = new Map<string, Instances>();
    for (const revision of spec === null ? [] : revisions) {
      const { name } = revision;
      const found =
        spec?.runtime === 'inline'
          ? runnerInstances({ namespace, revision: name, workers: this.deps.workers(namespace, name) }, acks)
          : this.backend.instances(known, revision);
      if (found !== null) instances.set(name, found);
    }
    return instances;
  }

  /** If the function does not own its route, the call would reach another object, which must not receive it. */
  private obstacle(key: string): string | null {
    const { known, routeFault = null } = this.described.get(key) ?? {};
    if (routeFault !== null) return routeFault;
    return latestReady(known?.revisions ?? []) === undefined ? 'No revision is ready yet.' : null;
  }
}

// The instances of an inline revision, from what the runners have acknowledged. Pure.

/** `workers`: how many workers run the revision, or null if the runners have not reported it. */
function runnerInstances(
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
