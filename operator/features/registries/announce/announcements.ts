// Announces Services in registries while this replica is the leader. Entries are withdrawn only when objects require
// it, never because the operator stops or loses leadership.
//
//   store ─▶ plan ─▶ a reconciler for each ServiceRegistry ─▶ its driver

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { Announcement, Announcer } from '../discovery/driver.ts';
import type { RegistryError } from '../discovery/registry-error.ts';
import type { Access, Registries } from '../discovery/registries.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { ServiceRegistrySpec } from '../resources/service-registry.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import type { Store } from '#operator/control/store.ts';
import { AnnouncementReconciler } from './reconciler.ts';
import { emptyPlan, planOf, type AnnouncePolicy, type AnnouncementPlan, type ServiceProblem } from './plan.ts';
import { identified, registriesOf } from './wanted.ts';

export interface AnnouncementsDeps {
  readonly store: Store;
  readonly leadership: Leadership;
  readonly log: Log;
  readonly clock: Clock;
  /** The usable ServiceRegistries of our class. Entries in all other registries are left unchanged. */
  readonly registries: Pick<Registries, 'accesses' | 'onAccess'>;
  readonly announcerOf: (spec: ServiceRegistrySpec) => Promise<Announcer>;
  /** Distinguishes a ServiceRegistry from one of the same name in another cluster. Empty for files. */
  readonly uidOf: (key: string) => string;
  /** If absent, every address may be announced. */
  readonly allows?: AnnouncePolicy | undefined;
  /** The result of `outcomeOf` may have changed. */
  readonly onOutcome: (key: string) => void;
  /** Called once for each new problem. */
  readonly onProblem?: (problem: ServiceProblem) => void;
}

/** For the condition `Announced`. */
export interface Outcome {
  readonly ok: boolean;
  readonly reason: string;
  readonly message: string;
}

interface Kept {
  readonly access: Access;
  readonly owner: string;
  reconciler: AnnouncementReconciler | null;
  wanted: readonly Announcement[];
  /** Undefined before the first attempt. */
  failure: RegistryError | null | undefined;
}

const holdOffMs = 100;
/** How long we try to withdraw the entries of a deleted ServiceRegistry. */
const withdrawMs = 600_000;

export class Announcements implements AsyncDisposable {
  private readonly deps: AnnouncementsDeps;
  private readonly kept = new Map<string, Kept>();
  /** Reconcilers that only withdraw entries, by owner and location, each with its stop function. */
  private readonly leaving = new Map<string, () => void>();
  private readonly closing = new Set<Promise<unknown>>();
  private readonly stops: readonly (() => void)[];
  private plan: AnnouncementPlan = emptyPlan;
  private cancelUpdate: (() => void) | null = null;

  constructor(deps: AnnouncementsDeps) {
    this.deps = deps;
    this.stops = [
      deps.store.onChange((events) => {
        if (events.some((event) => this.matters(event))) this.schedule();
      }),
      deps.registries.onAccess(() => this.schedule()),
      deps.leadership.onChange((leading) => (leading ? this.schedule() : this.stop())),
    ];
    this.schedule();
  }

  /** Null if the registry is not used for announcements, or this replica has no result yet. */
  outcomeOf(key: string): Outcome | null {
    const { failure, access, wanted = [] } = this.kept.get(key) ?? {};
    const [problem, ...more] = this.plan.problems.filter(({ registry }) => registry === key);
    if (access === undefined || (access.spec.announce.length === 0 && problem === undefined)) return null;
    if (failure && access.spec.announce.length > 0)
      return { ok: false, reason: failure.reason, message: failure.message };
    if (problem !== undefined) {
      const { service, reason, message } = problem;
      const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
      return { ok: false, reason, message: `Service ${service.namespace}/${service.name}: ${message}${others}` };
    }
    const message = wanted.length === 0 ? 'no Service has an instance to announce' : '';
    return failure === undefined ? null : { ok: true, reason: 'Announced', message };
  }

  counts(): {
    readonly registry: string;
    readonly wanted: number;
    readonly written: number;
    readonly refused: number;
  }[] {
    return [...this.kept].flatMap(([key, { access, wanted, reconciler }]) => {
      const refused = this.plan.problems.filter(({ registry }) => registry === key).length;
      return access.spec.announce.length === 0
        ? []
        : { registry: nameOf(key), wanted: wanted.length, written: reconciler?.size ?? 0, refused };
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const stop of this.stops) stop();
    this.cancelUpdate?.();
    this.stop();
    await Promise.all(this.closing);
  }

  private matters(event: ObjectEvent): boolean {
    if (event.type !== 'upsert' && event.type !== 'delete') return event.type !== 'diagnostics';
    const { kind, namespace } = event.type === 'upsert' ? event.object : event.key;
    if (kind === 'Service' && event.type === 'upsert' && registriesOf(event.object).length > 0) return true;
    if (kind === 'Service' || kind === 'EndpointSlice') return this.plan.namespaces.has(namespace);
    return kind === 'ServiceRegistry';
  }

  private schedule(): void {
    this.cancelUpdate ??= this.deps.clock.timer(holdOffMs, () => {
      this.cancelUpdate = null;
      // Before the initial sync, every Service would look deleted.
      if (this.deps.leadership.leading && this.deps.store.synced) this.update();
    });
  }

  private update(): void {
    const { store, log, onProblem, onOutcome } = this.deps;
    const { accesses } = this.deps.registries;
    for (const key of new Set([...this.kept.keys(), ...accesses.keys()])) this.track(key);
    const logged = new Set(this.plan.problems.map(formatProblem));
    this.plan = planOf(store, (key) => accesses.get(key)?.spec, this.plan, this.deps.allows);
    for (const problem of this.plan.problems.filter((each) => !logged.has(formatProblem(each)))) {
      const { service, registry, reason, message: detail } = problem;
      log.warn(
        { object: `Service ${service.namespace}/${service.name}`, registry: nameOf(registry), reason, detail },
        'cannot announce Service',
      );
      onProblem?.(problem);
    }
    for (const [key, kept] of this.kept) {
      if (!accesses.has(key)) continue;
      const instances = (this.plan.instances.get(key) ?? []).map((each) => identified(each, kept.owner));
      const wanted = [...new Map(instances.map((each) => [each.id, each])).values()];
      if (kept.failure === undefined && kept.reconciler === null)
        kept.reconciler = this.reconcilerOf(kept, wanted, (failure) => this.ended(key, kept, failure));
      else if (!sameValue(wanted, kept.wanted)) kept.reconciler?.want(wanted);
      kept.wanted = wanted;
      onOutcome(key);
    }
  }

  /** Follows the creation, change or deletion of a ServiceRegistry. */
  private track(key: string): void {
    const { store, registries, uidOf, onOutcome } = this.deps;
    const former = this.kept.get(key);
    const access = registries.accesses.get(key);
    if (former !== undefined && former.access === access && store.get(key) !== undefined) return;
    if (former !== undefined) {
      this.close(former.reconciler);
      former.reconciler = null;
      former.failure = undefined;
    }
    if (store.get(key) === undefined) {
      if (former !== undefined) this.withdraw(key, former);
      this.kept.delete(key);
      onOutcome(key);
    } else if (access !== undefined) {
      const { announcerId } = access.spec;
      // Without the namespace, a tenant could use another tenant's mark and withdraw its entries.
      const owner = digest(
        announcerId === undefined ? [uidOf(key), key] : { announcerId, namespace: key.split('/')[1] },
      );
      const next: Kept = { access, owner, reconciler: null, wanted: [], failure: undefined };
      if (former !== undefined && placeOf(former) !== placeOf(next)) this.withdraw(key, former);
      this.leaving.get(placeOf(next))?.();
      this.kept.set(key, next);
    }
  }

  private ended(key: string, kept: Kept, failure: RegistryError | null): void {
    const isNew = failure?.reason !== kept.failure?.reason;
    const isUsed = kept.access.spec.announce.length > 0;
    kept.failure = failure;
    if (failure !== null && isNew && isUsed) {
      const fields = { registry: nameOf(key), reason: failure.reason, detail: failure.message };
      this.deps.log.warn(fields, 'cannot write announcements to registry');
    }
    // A registry without rules is only checked for entries that earlier rules have left.
    if (!isUsed && failure?.reason !== 'Unreachable') {
      this.close(kept.reconciler);
      kept.reconciler = null;
    }
    this.deps.onOutcome(key);
  }

  private withdraw(key: string, former: Kept): void {
    if (former.access.spec.announce.length === 0) return;
    const place = placeOf(former);
    const end = (): void => {
      cancel();
      this.close(reconciler);
      this.leaving.delete(place);
    };
    const reconciler = this.reconcilerOf(former, [], (failure) => {
      if (failure === null) end();
    });
    const cancel = this.deps.clock.timer(withdrawMs, () => {
      this.deps.log.error({ registry: nameOf(key) }, 'cannot withdraw announcements; delete them in the registry');
      end();
    });
    this.leaving.get(place)?.();
    this.leaving.set(place, end);
  }

  private reconcilerOf(
    { access, owner }: Kept,
    wanted: readonly Announcement[],
    onRound: (failure: RegistryError | null) => void,
  ): AnnouncementReconciler {
    const { announcerOf, leadership, clock } = this.deps;
    const announcer = (): Promise<Announcer> => announcerOf(access.spec);
    return new AnnouncementReconciler(
      { ...access, owner, clock, announcer, mayWrite: () => leadership.mayWrite(), onRound },
      wanted,
    );
  }

  private stop(): void {
    for (const end of this.leaving.values()) end();
    for (const { reconciler } of this.kept.values()) this.close(reconciler);
    this.kept.clear();
    this.plan = emptyPlan;
  }

  private close(reconciler: AnnouncementReconciler | null): void {
    if (reconciler === null) return;
    const closed: Promise<unknown> = reconciler[Symbol.asyncDispose]().then(() => this.closing.delete(closed));
    this.closing.add(closed);
  }
}

/**
 * Identifies where entries are stored. Endpoints are left out, because different endpoints usually lead to the same
 * registry, and withdrawing there would empty the services.
 */
function placeOf({ access: { spec }, owner }: Pick<Kept, 'access' | 'owner'>): string {
  const { datacenter, namespace } = spec.consul;
  const parts = {
    consul: [datacenter, namespace],
    dns: '',
    etcd: spec.etcd.prefix.replace(/\/$/, ''),
    eureka: '',
    http: '',
    nacos: [spec.nacos.namespace, spec.nacos.group],
    zookeeper: spec.zookeeper.prefix.split('/').filter(Boolean),
  };
  return JSON.stringify([owner, spec.type, parts[spec.type]]);
}

function formatProblem({ service, registry, message }: ServiceProblem): string {
  return `${keyOf(service)} ${registry} ${message}`;
}

function nameOf(key: string): string {
  return key.slice(key.indexOf('/') + 1);
}
