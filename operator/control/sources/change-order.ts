// Keeps removals behind earlier changes that still wait for an input, such as a Secret or a compiled policy. Whoever
// replaces a login creates the new object first, and the routes would be open if the old object's removal overtook it.
//
// A removal is the deletion of an object whose kind has `parts`, or an edit that loses a part and is no addition
// (resources/parts.ts). It stays behind the changes of its namespace, and behind those of the objects that cover it or
// that it covers. A new route without protection waits like a removal while a protected route waits to add a path. All
// other changes apply as soon as their own inputs are known.

import { mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Kinds, ResourceKind } from '#operator/resources/kind.ts';
import { type ObjectKey, parseKey, type RawObject, titleOf } from '#operator/resources/object.ts';
import { isAddition, losesPart, protectionsOf, servicePart } from '#operator/resources/parts.ts';

export interface OrderOptions {
  readonly kinds: Kinds;
  /** The only namespace whose objects may cover an IngressClass. */
  readonly classNamespace: string;
  readonly clock: Clock;
  readonly log: Pick<Log, 'info'>;
}

/**
 * How long the removal of a GlobalFilter, Gateway or policy stays behind routes of other namespaces, whose owners could
 * otherwise delay it for ever. This just outlasts a wait for a Secret.
 */
const waitForRoutesMs = 30_100;
/** A wait is reported after this time. Most waits end within milliseconds, and must not cause a log line or a status write. */
export const reportAfterMs = 1000;

interface PendingChange {
  readonly key: string;
  readonly namespace: string;
  /** The batch in which the object began to wait. */
  readonly since: number;
  /** Null for a deletion. */
  object: RawObject | null;
  /** Null while the object waits for an input of its own. */
  apply: (() => void) | null;
  /** The batch of the object's last removal; -1 if the change need not stay behind other changes. */
  removedIn: number;
  /** The versions before the removals. A version that restores all of their parts cancels the wait. */
  readonly removedFrom: RawObject[];
  /** The classes and Gateways that the applied version or any pending version covers. */
  readonly targets: Set<string>;
  /** The classes and Gateways that serve any of those versions. */
  readonly parents: Set<string>;
  waitsForRoutes: boolean;
  /** The applied version is a route without protection of its own, and one of its Services has been deleted. */
  hasLostService?: true;
  cancelTimer?: () => void;
  cancelLogLine?: () => void;
}

export class ChangeOrder implements Disposable {
  private readonly options: OrderOptions;
  private readonly onTimeout: () => void;
  /** The version in effect of each object that has parts or names other objects. */
  private readonly applied = new Map<string, RawObject>();
  private readonly pending = new Map<string, PendingChange>();
  /** Changes of one batch count as simultaneous, because a list does not tell their order. */
  private batch = 0;
  private isDirty = false;

  /** `onTimeout` must call release(). */
  constructor(options: OrderOptions, onTimeout: () => void) {
    this.options = options;
    this.onTimeout = onTimeout;
  }

  get size(): number {
    return this.pending.size;
  }

  /**
   * Takes the newest version of an object, or null for its deletion. `apply` is null while the version waits for an input.
   * Otherwise it is called at once, or for a removal by a later release(). Returns whether it was called.
   */
  submit(key: string, object: RawObject | null, apply: (() => void) | null): boolean {
    if (object === null && key.startsWith('Service/')) this.noteDeletedService(parseKey(key));
    const known = this.pending.get(key);
    const before = known?.object ?? this.applied.get(key);
    const isRemoval = before !== undefined && known?.object !== object && this.removes(before, object);
    const staysRemoval = known !== undefined && known.removedFrom.some((version) => this.removes(version, object));
    const beginsWait = isRemoval || this.mayExposeWaitingPath(key, object);
    const removedIn = this.adds(key, object) ? -1 : beginsWait ? this.batch : staysRemoval ? known.removedIn : -1;
    if (apply !== null && removedIn === -1) {
      if (object !== null && this.pending.size > 0) this.noteRouteEdit(this.applied.get(key), object);
      this.finish({ key, object, apply });
      return true;
    }
    const change = known ?? this.begin(key, (object ?? before)?.namespace ?? '');
    Object.assign(change, { object, apply, removedIn });
    for (const version of [before, object]) if (version) this.noteRelations(change, version);
    if (isRemoval) change.removedFrom.push(before);
    if (isRemoval && change.targets.size > 0) this.waitForRoutes(change);
    if (isRemoval && object === null) this.logIfWaiting(change);
    this.isDirty = true;
    return false;
  }

  /** Ends a batch, and applies the removals that are behind no waiting change. */
  release(): void {
    if (!this.isDirty) return;
    const waiting = [...this.pending.values()].filter(({ apply }) => apply === null);
    const ready = new Set([...this.pending.values()].filter(({ apply }) => apply !== null));
    // The list grows during the loop, because a removal that waits holds back later removals in turn.
    for (const earlier of waiting) {
      for (const removal of ready) if (isBehind(removal, earlier) && ready.delete(removal)) waiting.push(removal);
    }
    for (const removal of ready) this.finish(removal);
    this.batch++;
    this.isDirty = false;
  }

  [Symbol.dispose](): void {
    for (const change of this.pending.values()) cancelTimers(change);
  }

  private removes(before: RawObject, after: RawObject | null): boolean {
    const kind = this.options.kinds.get(before.kind);
    if (kind === undefined) return false;
    return after === null
      ? kind.parts !== undefined
      : losesPart(kind, before, after) && !isAddition(kind, before, after);
  }

  /**
   * Compares a new version of a waiting object with the applied version. Several edits may arrive during one wait, and
   * together be an addition although the last edit only removes.
   */
  private adds(key: string, object: RawObject | null): boolean {
    const applied = this.pending.has(key) ? this.applied.get(key) : undefined;
    const kind = applied && this.options.kinds.get(applied.kind);
    return applied !== undefined && kind !== undefined && object !== null && isAddition(kind, applied, object);
  }

  /**
   * An edit that drops one protection of a route and adds a path is a removal, so the new path waits too. A new route
   * without protection, such as one for `/`, would get the requests for that path in the meantime.
   */
  private mayExposeWaitingPath(key: string, route: RawObject | null): boolean {
    if (route === null || this.pending.size === 0 || this.applied.has(key) || !this.isOpenRoute(route)) return false;
    return [...this.pending.values()].some((change) => {
      const [before, after] = [this.applied.get(change.key), change.object];
      if (change.namespace !== route.namespace || change.removedIn === -1 || !before || !after) return false;
      const kind = this.routeKindOf(after);
      return kind !== undefined && !this.isOpenRoute(after) && losesPart(kind, after, before);
    });
  }

  /**
   * Ends the wait of the open routes that lead to a deleted Service, because their applied versions can only fail. A
   * protected route still waits, because its requests could go to an open route.
   */
  private noteDeletedService({ namespace, name }: ObjectKey): void {
    for (const [change, parts] of this.openRoutesIn(namespace)) {
      if (!parts.includes(servicePart(name))) continue;
      change.hasLostService = true;
      this.isDirty = true;
    }
  }

  /**
   * If an edit takes a path from a protected route, the waiting removals of open routes apply too. Otherwise a route for `/`
   * that the user has already deleted would get the requests for that path.
   */
  private noteRouteEdit(before: RawObject | undefined, after: RawObject): void {
    const kind = this.routeKindOf(after);
    if (!before || !kind || this.isOpenRoute(before) || !losesPart(kind, before, after)) return;
    for (const [change] of this.openRoutesIn(after.namespace)) change.removedIn = -1;
    this.isDirty = true;
  }

  /** The pending changes of routes whose applied version has no protection of its own, each with that version's parts. */
  private *openRoutesIn(namespace: string): Generator<[PendingChange, readonly string[]]> {
    for (const change of this.pending.values()) {
      const route = change.namespace === namespace ? this.applied.get(change.key) : undefined;
      if (route && this.isOpenRoute(route)) yield [change, this.routeKindOf(route)?.parts?.(route) ?? []];
    }
  }

  /** Undefined unless the object is a route that shares its hosts with other routes. */
  private routeKindOf(object: RawObject): ResourceKind | undefined {
    const kind = this.options.kinds.get(object.kind);
    return kind?.explain?.sharesHosts === true ? kind : undefined;
  }

  private isOpenRoute(object: RawObject): boolean {
    const kind = this.routeKindOf(object);
    return kind !== undefined && protectionsOf(kind, object).length === 0;
  }

  private begin(key: string, namespace: string): PendingChange {
    const relations = { targets: new Set<string>(), parents: new Set<string>(), waitsForRoutes: false };
    const change = {
      key,
      namespace,
      since: this.batch,
      object: null,
      apply: null,
      removedIn: -1,
      removedFrom: [],
      ...relations,
    };
    this.pending.set(key, change);
    return change;
  }

  /**
   * Only compile knows the class of an Ingress without `ingressClassName`, and the Gateway behind a ListenerSet. Such a
   * route counts as served by every class or Gateway, for which `*` stands.
   */
  private noteRelations({ targets, parents }: PendingChange, { kind, namespace, name, spec }: RawObject): void {
    for (const target of mappingsIn(
      kind === 'Gateway' ? [{ kind, name }] : (spec['targetRefs'] ?? [spec['targetRef']]),
    )) {
      if (target['kind'] === 'Gateway') targets.add(`Gateway/${namespace}/${textOf(target['name'])}`).add('Gateway/*');
      if (target['kind'] === 'IngressClass' && namespace === this.options.classNamespace)
        targets.add(`IngressClass/${textOf(target['name'])}`).add('IngressClass/*');
    }
    if (kind === 'Ingress') parents.add(`IngressClass/${textOf(spec['ingressClassName']) || '*'}`);
    for (const parent of mappingsIn(spec['parentRefs'] ?? [spec['parentRef'] ?? []].flat())) {
      const path = `${textOf(parent['namespace']) || namespace}/${textOf(parent['name'])}`;
      parents.add(parent['kind'] === 'ListenerSet' ? 'Gateway/*' : `${textOf(parent['kind']) || 'Gateway'}/${path}`);
    }
  }

  private waitForRoutes(change: PendingChange): void {
    change.waitsForRoutes = true;
    change.cancelTimer?.();
    change.cancelTimer = this.options.clock.timer(waitForRoutesMs, () => {
      change.waitsForRoutes = false;
      this.isDirty = true;
      this.onTimeout();
    });
  }

  /** The wait of a deletion goes to the log, because a deleted object has no status. */
  private logIfWaiting(change: PendingChange): void {
    const { clock, log } = this.options;
    change.cancelLogLine?.();
    change.cancelLogLine = clock.timer(reportAfterMs, () => {
      const earlier = [...this.pending.values()].find((other) => other !== change && isBehind(change, other));
      if (change.object !== null || earlier === undefined) return;
      const [object, reason] = [titleOf(parseKey(change.key)), `${titleOf(parseKey(earlier.key))} is waiting`];
      log.info({ object, reason }, 'a deleted object keeps serving until earlier changes apply, which may replace it');
    });
  }

  private finish({ key, object, apply }: Pick<PendingChange, 'key' | 'object' | 'apply'>): void {
    cancelTimers(this.pending.get(key));
    if (this.pending.delete(key)) this.isDirty = true;
    const kind = object && this.options.kinds.get(object.kind);
    if (object && (kind?.parts ?? kind?.namedObjects)) this.applied.set(key, object);
    else this.applied.delete(key);
    apply?.();
  }
}

function cancelTimers(change?: PendingChange): void {
  change?.cancelTimer?.();
  change?.cancelLogLine?.();
}

function isBehind(removal: PendingChange, earlier: PendingChange): boolean {
  if (earlier.since > removal.removedIn) return false;
  if (earlier.namespace === removal.namespace && !removal.hasLostService) return true;
  return covers(earlier, removal) || (removal.waitsForRoutes && covers(removal, earlier));
}

function covers({ targets }: PendingChange, { parents }: PendingChange): boolean {
  return targets.size > 0 && [...parents].some((parent) => targets.has(parent));
}
