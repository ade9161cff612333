// Holds back new and edited objects while the content of a Secret or ConfigMap that they refer to is not known. Content
// that is kept through failing reads only fits the objects that it was served with: one release may change a key, and
// the server that gets it. Meanwhile the previous version of an edited object keeps serving.
// Removals stay behind the held objects that may replace them (change-order.ts).

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { ReferencedObjects } from '#operator/kubernetes/watch/referenced-objects.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { ObjectWait } from './object-event.ts';
import { ChangeOrder, type OrderOptions, reportAfterMs } from './change-order.ts';

/**
 * After this wait, the object is served, and its outdated Secrets count as unread for it, which closes its routes. A new
 * label also makes a Secret outdated, so a shorter wait would let a label and an edit close a route on a busy API server.
 */
export const maxHoldMs = 30_000;

interface HeldOptions extends OrderOptions {
  readonly referenced: Pick<ReferencedObjects<unknown>, 'refer' | 'owners' | 'isSettled' | 'isOutdated'>;
  readonly emit: (object: RawObject) => void;
  readonly emitDeletion: (key: string) => void;
  /** Called after a timer has ended a wait. It must call release(). */
  readonly flush: () => void;
  /** Called when the entry of `waits` with this key has changed. */
  readonly onWait: (key: string) => void;
}

interface Version {
  readonly object: RawObject;
  /** The keys of its Secrets and ConfigMaps. */
  readonly references: readonly string[];
  /** The version only serves until its deletion applies. */
  readonly isDeleted?: true;
}

interface Hold {
  version: Version;
  /** The version's inputs are known, and it only stays behind other changes. */
  isBehindOthers: boolean;
  readonly since: number;
  readonly cancelTimers: readonly (() => void)[];
}

export class HeldObjects implements Disposable {
  /** The waits that the status reports, by object key. */
  readonly waits = new Map<string, ObjectWait>();
  private readonly options: HeldOptions;
  private readonly order: ChangeOrder;
  private readonly holds = new Map<string, Hold>();
  /** The last emitted version of each object that has references or uses a Filter. */
  private readonly served = new Map<string, Version>();

  constructor(options: HeldOptions) {
    this.options = options;
    this.order = new ChangeOrder(options, options.flush);
  }

  get size(): number {
    return this.order.size;
  }

  hasAnyIn(namespace: string): boolean {
    return [...this.holds.values()].some(({ version }) => version.object.namespace === namespace);
  }

  /** `references` is null if they are unknown, and the previous ones must stay. Nothing is held without `mayHold`. */
  put(object: RawObject, references: readonly string[] | null, mayHold: boolean): void {
    const key = keyOf(object);
    const version = { object, references: references ?? this.served.get(key)?.references ?? [] };
    if (mayHold) this.decide(key, version);
    else this.serve(key, version, []);
  }

  remove(key: string): void {
    this.endHold(key);
    const served = this.served.get(key);
    if (served !== undefined) this.served.set(key, { ...served, isDeleted: true });
    this.order.submit(key, null, () => {
      this.served.delete(key);
      this.options.referenced.refer(key, []);
      this.options.emitDeletion(key);
    });
  }

  /**
   * Called when the last emitted version or deletion of an object has reached the store. An emitted version may still
   * wait for its Rego policy (rego/compiled-policies.ts). The previous version then keeps serving, and needs its Secrets.
   */
  stored(key: string): void {
    this.options.referenced.refer(`stored ${key}`, this.served.get(key)?.references ?? []);
  }

  /** Ends a batch of calls, and emits the removals that need not wait. */
  release(): void {
    this.order.release();
  }

  /** Called when a Secret or ConfigMap was reported as read, absent or unread. */
  settled(reference: string): void {
    for (const key of this.options.referenced.owners(reference)) {
      const served = this.served.get(key);
      const version = this.holds.get(key)?.version ?? (served?.object.unreadInputs && served);
      if (version !== undefined && !version.isDeleted) this.decide(key, version);
    }
  }

  [Symbol.dispose](): void {
    this.order[Symbol.dispose]();
    for (const { cancelTimers } of this.holds.values()) for (const cancel of cancelTimers) cancel();
  }

  /** Serves this version of the object, or holds it until the content of its references is known. */
  private decide(key: string, version: Version): void {
    const { referenced } = this.options;
    const outdated = (keys: readonly string[] = []): string[] => keys.filter((each) => referenced.isOutdated(each));
    const served = this.served.get(key);
    if (served !== undefined && !this.isEdit(served.object, version.object))
      return this.serve(key, version, outdated(served.object.unreadInputs));
    // A Filter becomes part of the object that uses it, and so do its Secrets.
    const ofFilters = this.filtersOf(version.object).flatMap(
      (filter) => (this.holds.get(filter)?.version ?? this.served.get(filter))?.references ?? [],
    );
    // The served version needs its references until it is replaced.
    referenced.refer(key, [...new Set([...version.references, ...ofFilters, ...(served?.references ?? [])])]);
    const [own, shared] = [outdated(version.references), outdated(ofFilters)];
    const known = this.holds.get(key);
    // The time that an earlier version has spent behind other changes does not shorten this version's wait.
    if (known?.isBehindOthers === true && this.isEdit(known.version.object, version.object)) this.endHold(key);
    // A Filter's Secret cannot be unread for only one user of that Filter, so the wait for it lasts until it is settled.
    if (referenced.isSettled(key) && shared.length === 0 && (own.length === 0 || this.heldMs(key) >= maxHoldMs))
      return this.serve(key, version, own);
    this.order.submit(key, version.object, null);
    this.hold(key, version, false);
    if (own.length + shared.length > 0) this.report(key, { object: version.object, inputs: [...own, ...shared] });
  }

  private heldMs(key: string): number {
    const now = this.options.clock.now();
    return now - (this.holds.get(key)?.since ?? now);
  }

  private report(key: string, wait: ObjectWait): void {
    if (this.heldMs(key) < reportAfterMs) return;
    this.waits.set(key, wait);
    this.options.onWait(key);
  }

  private hold(key: string, version: Version, isBehindOthers: boolean): void {
    const { clock, flush } = this.options;
    const known = this.holds.get(key);
    if (known !== undefined) return void Object.assign(known, { version, isBehindOthers });
    const decideAgain = (): void => {
      this.decide(key, hold.version);
      flush();
    };
    // Node's timers may fire a fraction of a millisecond early.
    const cancelTimers = [reportAfterMs, maxHoldMs].map((ms) => clock.timer(ms + 10, decideAgain));
    const hold = { version, isBehindOthers, since: clock.now(), cancelTimers };
    this.holds.set(key, hold);
  }

  /** Emits a version whose inputs are known, unless it is a removal that must stay behind other changes. */
  private serve(key: string, version: Version, unreadInputs: readonly string[]): void {
    if (this.order.submit(key, version.object, () => this.emit(key, version, unreadInputs))) return;
    this.hold(key, version, true);
    this.report(key, { object: version.object, inputs: [] });
  }

  private emit(key: string, { object: offered, references }: Version, unreadInputs: readonly string[]): void {
    const { unreadInputs: former, ...plain } = offered;
    const object = unreadInputs.length > 0 ? { ...plain, unreadInputs } : former === undefined ? offered : plain;
    if (references.length + this.filtersOf(object).length === 0) this.served.delete(key);
    else this.served.set(key, { object, references });
    this.endHold(key);
    this.options.referenced.refer(key, references);
    this.options.emit(object);
  }

  private endHold(key: string): void {
    for (const cancel of this.holds.get(key)?.cancelTimers ?? []) cancel();
    this.holds.delete(key);
    if (this.waits.delete(key)) this.options.onWait(key);
  }

  /** Labels, the status and annotations that compile ignores make no edit. */
  private isEdit(before: RawObject, after: RawObject): boolean {
    const used = this.options.kinds.get(after.kind)?.usedAnnotations;
    const contentOf = ({ spec, createdAt, annotations }: RawObject) => [spec, createdAt, used?.(annotations)];
    return !sameValue(contentOf(before), contentOf(after));
  }

  /** The keys of the Filter objects that the object names in `filterRef`. */
  private filtersOf({ kind, namespace, spec }: RawObject): string[] {
    const named = [...(this.options.kinds.get(kind)?.namedObjects?.(spec) ?? [])];
    return named.filter((each) => each.kind === 'Filter').map((each) => keyOf({ ...each, namespace }));
  }
}
