import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import { DemandReports } from './demand.ts';
import { InstanceSlots } from './slots.ts';
import { SlotNotifier } from './slot-queue.ts';

export class ThreadState {
  readonly deps: ThreadDeps;
  readonly notifier: SlotNotifier;
  readonly demand: DemandReports;
  /** Bytes that asynchronous calls hold. */
  asyncBytes = 0;
  private table: InstanceSlots | null = null;

  constructor(deps: ThreadDeps) {
    this.deps = deps;
    this.notifier = new SlotNotifier(deps);
    this.demand = new DemandReports(deps);
  }

  get instances(): InstanceSlots {
    return (this.table ??= new InstanceSlots(this.deps));
  }
}
