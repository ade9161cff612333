// Keeps removals behind earlier changes that still wait for an input, such as a Secret or a compiled policy. Whoever
// replaces a login creates the new object first, and the routes would be open if the old object's removal overtook it.
//
// A removal is the deletion of an object whose kind has `parts`, or an edit that loses a part (resources/parts.ts). It
// stays behind the changes of its namespace, and behind those of the objects that cover it or that it covers.
//
// A removal may also bring a protection, such as a login in place of another filter. An addition, which is a new object or
// an edit that gains a host, path or backend, therefore stays behind the delayed changes that it may rely on (reliance.ts).
// All other changes apply as soon as their own inputs are known.

import { mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { type ObjectKey, parseKey, type RawObject } from '#operator/resources/object.ts';
import { kindsWithFilters, losesPart, reachesFurther } from '#operator/resources/parts.ts';
import { names, relianceOf } from './reliance.ts';

export interface OrderOptions {
  readonly kinds: Kinds;
  /** The only namespace whose objects may cover an IngressClass. */
  readonly classNamespace: string;
  readonly clock: Clock;
}

/**
 * How long the removal of a GlobalFilter, Gateway or policy stays behind routes of other namespaces, whose owners could
 * otherwise delay it for ever. This just outlasts a wait for a Secret.
 */
const waitForRoutesMs = 30_100;

interface Relations {
  /** The classes and Gateways that an object covers. */
  readonly targets: Set<string>;
  /** The classes and Gateways that serve an object. */
  readonly parents: Set<string>;
}

/** The relations are those of the applied version and of all pending versions. */
interface PendingChange extends Relations {
  readonly key: string;
  readonly namespace: string;
  /** The batch in which the object began to wait. */
  readonly since: number;
  /** Null for a deletion. */
  object: RawObject | null;
  /** Null while the object waits for an input of its own. */
  apply: (() => void) | null;
  /** The batch of the object's last removal; -1 if the change removes nothing. */
  removedIn: number;
  /** The versions before the removals. A version that restores all of their parts cancels the wait. */
  readonly removedFrom: RawObject[];
  /** The newest version whose inputs were known, so that only the order delays it. Null for a deletion. */
  delayed?: RawObject | null;
  /** The delayed changes that this object's additions stay behind. */
  reliesOn?: ReadonlySet<PendingChange>;
  waitsForRoutes: boolean;
  /** The applied version is a route without protection of its own, and one of its Services has been deleted. */
  hasLostService?: true;
  cancelTimer?: () => void;
}

export class ChangeOrder implements Disposable {
  private readonly options: OrderOptions;
  private readonly onTimeout: () => void;
  /** The version in effect of each object that has parts. */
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
    const removedIn = isRemoval ? this.batch : staysRemoval ? known.removedIn : -1;
    const reliesOn = apply === null || object === null ? [] : this.reliedOnBy(key, object);
    if (apply !== null && removedIn === -1 && reliesOn.length === 0) {
      this.finish({ key, object, apply });
      return true;
    }
    const change = known ?? this.begin(key, (object ?? before)?.namespace ?? '');
    Object.assign(change, { object, apply, removedIn });
    if (apply !== null) Object.assign(change, { delayed: object, reliesOn: new Set(reliesOn) });
    for (const version of [before, object]) if (version) this.noteRelations(change, version);
    if (isRemoval) change.removedFrom.push(before);
    if (isRemoval && change.targets.size > 0) this.waitForRoutes(change);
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
    for (const { cancelTimer } of this.pending.values()) cancelTimer?.();
  }

  private removes(before: RawObject, after: RawObject | null): boolean {
    const kind = this.options.kinds.get(before.kind);
    if (kind === undefined) return false;
    return after === null ? kind.parts !== undefined : losesPart(kind, before, after);
  }

  /** Waiting would make such a route fail. A protected route still waits, because its requests could go to an open route. */
  private noteDeletedService({ namespace, name }: ObjectKey): void {
    for (const change of this.pending.values()) {
      const route = change.namespace === namespace ? this.applied.get(change.key) : undefined;
      if (!route || this.options.kinds.get(route.kind)?.unprotectedServices?.(route).includes(name) !== true) continue;
      change.hasLostService = true;
      this.isDirty = true;
    }
  }

  /** The delayed changes that this version must not overtake. Only a further addition waits for further changes. */
  private reliedOnBy(key: string, object: RawObject): PendingChange[] {
    const { kinds } = this.options;
    if (this.pending.size === 0 || !this.isTracked(object)) return [];
    const known = this.pending.get(key);
    const before = known?.delayed ?? this.applied.get(key);
    if (before !== undefined && !reachesFurther(before, object)) return [...(known?.reliesOn ?? [])];
    const relations = this.relationsOf(object);
    const mayRelyOn = relianceOf(kinds, object);
    const protects = (other: RawObject): boolean => covers(this.relationsOf(other), relations) || mayRelyOn(other);
    return [...this.pending.values()].filter((change) => change !== known && this.affectedBy(change).some(protects));
  }

  /** The objects that may protect more once a delayed change applies. Deleted filters close the routes that name them. */
  private affectedBy({ key, delayed }: PendingChange): RawObject[] {
    const applied = this.applied.get(key);
    // A deleted GlobalFilter no longer covers its targets, so only its name counts.
    const object =
      delayed === null && applied && kindsWithFilters.has(applied.kind) ? { ...applied, spec: {} } : delayed;
    if (!object) return [];
    if (object.kind !== 'Filter') return [object];
    return [object, ...[...this.applied.values()].filter((user) => names(this.options.kinds, user, object))];
  }

  private isTracked({ kind }: RawObject): boolean {
    const { parts, namedObjects } = this.options.kinds.get(kind) ?? {};
    return (parts ?? namedObjects) !== undefined;
  }

  private relationsOf(object: RawObject): Relations {
    const relations = { targets: new Set<string>(), parents: new Set<string>() };
    this.noteRelations(relations, object);
    return relations;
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
  private noteRelations({ targets, parents }: Relations, { kind, namespace, name, spec }: RawObject): void {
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

  private finish({ key, object, apply }: Pick<PendingChange, 'key' | 'object' | 'apply'>): void {
    this.pending.get(key)?.cancelTimer?.();
    if (this.pending.delete(key)) this.isDirty = true;
    if (object === null || !this.isTracked(object)) this.applied.delete(key);
    else this.applied.set(key, object);
    apply?.();
  }
}

function isBehind(removal: PendingChange, earlier: PendingChange): boolean {
  if (removal.reliesOn?.has(earlier) === true) return true;
  if (earlier.since > removal.removedIn) return false;
  if (earlier.namespace === removal.namespace && !removal.hasLostService) return true;
  return covers(earlier, removal) || (removal.waitsForRoutes && covers(removal, earlier));
}

function covers({ targets }: Relations, { parents }: Relations): boolean {
  return targets.size > 0 && [...parents].some((parent) => targets.has(parent));
}
