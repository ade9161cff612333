// Tracks the kinds of other controllers' policies whose first list is slow or fails. The initial sync does not wait long for
// such a list. The kind counts as unread instead, and proxies open no route that such a policy may close (compile/unread.ts).

import { unreadPoliciesKey } from '#operator/compile/unread.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { noMetadata } from '#operator/resources/object.ts';
import type { UnreadPolicies } from '#proxy/common/contract/units/unread.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { ObjectEvent } from './object-event.ts';

/** How long the initial sync waits for the lists of policies once all other lists have finished. */
const graceMs = 1_000;
/**
 * While a kind is unread, proxies keep closed every new route that one of its policies could cover. After this time they serve
 * those routes without the policies, so that a broken CRD of another project cannot stop all deployments.
 */
const overdueMs = 60_000;

interface UnreadListsDeps<T> {
  readonly clock: Clock;
  /** The lists that block the initial sync. */
  readonly awaited: () => readonly T[];
  /** Called with the new state. The initial sync must not wait for the `skipped` lists any longer. */
  readonly changed: (event: ObjectEvent, skipped: readonly T[]) => void;
}

export class UnreadPolicyLists<T extends { readonly kind: ResourceKind }> implements Disposable {
  private readonly deps: UnreadListsDeps<T>;
  private lists = new Set<T>();
  private isOverdue = false;
  private cancel: (() => void) | null = null;

  constructor(deps: UnreadListsDeps<T>) {
    this.deps = deps;
  }

  get kinds(): string[] {
    return [...new Set(Array.from(this.lists, ({ kind }) => kind.kind))].toSorted();
  }

  /** Call it when the initial sync waits only for lists of policies. */
  startGrace(): void {
    const { clock, awaited, changed } = this.deps;
    this.cancel ??= clock.timer(graceMs, () => {
      const skipped = awaited();
      if (skipped.length === 0) return;
      this.lists = new Set(skipped);
      this.cancel = clock.timer(overdueMs, () => {
        this.isOverdue = true;
        changed(this.event(), []);
      });
      changed(this.event(), skipped);
    });
  }

  /** Call it when a list has finished, or when the cluster lacks or forbids its kind. */
  answered(list: T): void {
    if (this.lists.delete(list)) this.deps.changed(this.event(), []);
  }

  [Symbol.dispose](): void {
    this.cancel?.();
  }

  private event(): ObjectEvent {
    if (this.lists.size === 0) return { type: 'delete', key: unreadPoliciesKey };
    const spec: UnreadPolicies = { kinds: this.kinds, isOverdue: this.isOverdue };
    return { type: 'upsert', object: { ...unreadPoliciesKey, ...noMetadata, spec } };
  }
}
