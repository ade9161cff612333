// Decides which first lists the initial sync waits for. It does without optional kinds that are missing or forbidden, and
// without a watched namespace that is forbidden while another one is readable. A deleted namespace is forbidden, because
// its Role is gone. It also does without the forbidden kinds of the operator's own namespace, unless that one is watched.
//
// A watched namespace is served whole or not at all: its routes must not appear before the filters that protect them.

import type { Trouble } from '#operator/kubernetes/watch/trouble.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type ObjectEvent, subjectOf } from './object-event.ts';

interface Listing {
  readonly kind: ResourceKind;
  readonly namespace: string;
  readonly isForClass: boolean;
  readonly listWatch: { readonly trouble: Trouble | null; retry(): void };
}

interface FirstListsOptions {
  /** Empty = the whole cluster. */
  readonly namespaces: readonly string[];
  /** Never left out, because its filters may protect the routes of all others. */
  readonly ownNamespace: string | undefined;
  readonly onLeftOut: (namespace: string) => void;
}

export class FirstLists<T extends Listing> {
  readonly unlisted = new Set<T>();
  readonly leftOut = new Set<string>();
  private readonly options: FirstListsOptions;
  /** How often each forbidden list was repeated since other lists have succeeded. */
  private readonly retries = new Map<T, number>();
  /** For each namespace that is not complete yet: the last event of each object. */
  private readonly withheld = new Map<string, Map<string, ObjectEvent>>();

  constructor(options: FirstListsOptions) {
    this.options = options;
  }

  /** The lists that block the initial sync. */
  get awaited(): T[] {
    return [...this.unlisted].filter(({ namespace }) => !this.leftOut.has(namespace));
  }

  add(one: T): void {
    this.unlisted.add(one);
    if (this.mayLeaveOut(one.namespace)) this.withheld.getOrInsertComputed(one.namespace, () => new Map());
  }

  mayLeaveOut(namespace: string): boolean {
    const { namespaces, ownNamespace } = this.options;
    return namespaces.length > 1 && namespaces.includes(namespace) && namespace !== ownNamespace;
  }

  listed(one: T): void {
    if (!this.unlisted.delete(one)) return;
    for (const other of this.unlisted) {
      if (other.listWatch.trouble?.kind !== 'forbidden') continue;
      if (this.canDoWithout(other) && !this.retries.has(other)) this.retry(other);
      // The Role is back, so the other kinds need not wait for their backoff.
      else if (other.namespace === one.namespace && this.leftOut.has(one.namespace)) other.listWatch.retry();
    }
  }

  refused(one: T, { kind }: Trouble): void {
    const isOptional = one.kind.optional !== undefined;
    if (isOptional && kind === 'absent') return this.listed(one);
    if (kind !== 'forbidden' || !this.unlisted.has(one) || !this.canDoWithout(one)) return;
    // The first refusal may answer a request that was already on its way, which is too little to drop a namespace.
    if ((this.retries.get(one) ?? 0) < (isOptional && !one.isForClass ? 1 : 2)) return this.retry(one);
    if (isOptional || one.isForClass) return this.listed(one);
    if (!this.leftOut.has(one.namespace)) this.options.onLeftOut(one.namespace);
    this.leftOut.add(one.namespace);
  }

  /** Withholds the events of incomplete namespaces, and adds those of namespaces that have become complete. */
  pass(events: readonly ObjectEvent[]): readonly ObjectEvent[] {
    if (this.withheld.size === 0) return events;
    const passed = events.filter((event) => {
      const key = subjectOf(event);
      return key === null || this.withheld.get(key.namespace)?.set(keyOf(key), event) === undefined;
    });
    const incomplete = new Set([...this.unlisted].map(({ namespace }) => namespace));
    for (const [namespace, kept] of this.withheld) {
      if (incomplete.has(namespace)) continue;
      this.withheld.delete(namespace);
      this.leftOut.delete(namespace);
      for (const event of kept.values()) passed.push(event);
    }
    return passed;
  }

  /** A starting API server forbids everything, so a refusal only counts once required kinds have been listed. */
  private canDoWithout({ kind, namespace, isForClass }: T): boolean {
    const { namespaces } = this.options;
    const required = [...this.unlisted].filter((one) => one.kind.optional === undefined);
    const isReadable = (name: string): boolean => required.every((one) => one.namespace !== name);
    if (isForClass) return namespaces.some(isReadable);
    if (kind.optional === undefined) return this.mayLeaveOut(namespace) && namespaces.some(isReadable);
    return namespaces.length === 0 ? required.length === 0 : isReadable(namespace);
  }

  private retry(one: T): void {
    this.retries.set(one, (this.retries.get(one) ?? 0) + 1);
    one.listWatch.retry();
  }
}
