// A client may cancel an asynchronous call at any thread of any proxy, but only one thread has the call. Any other
// thread briefly publishes the cancellation in the fleet topic `cancels`.

import { fleetTopics } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { DataThread, ThreadDeps } from '#proxy/pipeline/data-thread.ts';

const publishedMs = 2000;
const batchMs = 10;
/** Keeps the clients of one function from displacing those of other functions. */
const maxPerFunction = 100;

export class Cancellations {
  private readonly deps: ThreadDeps;
  /** Call IDs by function. */
  private readonly published = new Map<string, Set<string>>();
  private size = 0;
  private isDue = false;

  constructor(thread: DataThread, cancel: (title: string, id: string) => void) {
    this.deps = thread.deps;
    thread.listens('cancels', (values) => {
      for (const key of Object.keys(values)) {
        const slash = key.lastIndexOf('/');
        cancel(key.slice(0, slash), key.slice(slash + 1));
      }
    });
  }

  /** Returns false if too many cancellations are currently published. */
  publish(title: string, id: string): boolean {
    const ids = this.published.get(title) ?? new Set<string>();
    if (ids.has(id)) return true;
    if (ids.size >= maxPerFunction || this.size >= fleetTopics.cancels.maxKeys) return false;
    this.published.set(title, ids.add(id));
    this.changed(1);
    this.deps.timer(publishedMs, () => {
      ids.delete(id);
      if (ids.size === 0) this.published.delete(title);
      this.changed(-1);
    });
    return true;
  }

  private changed(by: number): void {
    this.size += by;
    if (this.isDue) return;
    this.isDue = true;
    this.deps.timer(batchMs, () => {
      this.isDue = false;
      const entries = [...this.published].flatMap(([title, ids]) =>
        Array.from(ids, (id) => [`${title}/${id}`, 1] as const),
      );
      this.deps.report('cancels', Object.fromEntries(entries));
    });
  }
}
