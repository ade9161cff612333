// Pending Events, in one queue per namespace. Only the head of each queue is in flight, so a namespace with thousands
// of Events, or whose quota rejects them, does not delay others. The total is bounded: at the limit, the longest queue
// drops its last Event, so that each namespace gets a fair share.

import type { EventDraft } from '#operator/kubernetes/writes/event-body.ts';

export const maxPending = 5_000;

export class EventShares {
  /** Events that were not queued, or were evicted. */
  dropped = 0;
  private readonly byNamespace = new Map<string, Map<string, EventDraft>>();
  private readonly first: (key: string) => void;
  private readonly lost: (key: string, namespace: string) => void;
  private count = 0;

  /** `first` is called when an Event reaches the head of its queue, and `lost` when one is dropped. */
  constructor(first: (key: string) => void, lost: (key: string, namespace: string) => void) {
    this.first = first;
    this.lost = lost;
  }

  get size(): number {
    return this.count;
  }

  clear(): void {
    this.byNamespace.clear();
    this.count = 0;
  }

  has(key: string): boolean {
    return this.byNamespace.get(namespaceIn(key))?.has(key) === true;
  }

  find(key: string): EventDraft | undefined {
    return this.byNamespace.get(namespaceIn(key))?.get(key);
  }

  add(key: string, event: EventDraft): void {
    const namespace = namespaceIn(key);
    const own = this.byNamespace.get(namespace);
    if (this.count >= maxPending) {
      const richest = this.richest();
      // No other queue is longer than this one would become.
      if (richest === null || richest.size <= (own?.size ?? 0) + 1) return this.drop(key);
      const last = [...richest.keys()].at(-1) ?? '';
      this.remove(last);
      this.drop(last);
    }
    this.count++;
    if (own !== undefined) return void own.set(key, event);
    this.byNamespace.set(namespace, new Map([[key, event]]));
    this.first(key);
  }

  /** Removes an Event that was created or is no longer needed. */
  remove(key: string): void {
    const namespace = namespaceIn(key);
    const own = this.byNamespace.get(namespace);
    if (own === undefined) return;
    const [head] = own.keys();
    if (!own.delete(key)) return;
    this.count--;
    if (own.size === 0) return void this.byNamespace.delete(namespace);
    const [next] = own.keys();
    if (head === key && next !== undefined) this.first(next);
  }

  private richest(): Map<string, EventDraft> | null {
    let richest: Map<string, EventDraft> | null = null;
    for (const each of this.byNamespace.values()) if (each.size > (richest?.size ?? 0)) richest = each;
    return richest;
  }

  private drop(key: string): void {
    this.dropped++;
    this.lost(key, namespaceIn(key));
  }
}

/** `Event/namespace/name`. */
function namespaceIn(key: string): string {
  return key.split('/', 2)[1] ?? '';
}
