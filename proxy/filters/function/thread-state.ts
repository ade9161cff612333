// State that all functions of a data thread share.

import type { ThreadKit } from '#proxy/pipeline/data-thread.ts';
import { DemandReports } from './demand.ts';
import { InstancePlaces } from './places.ts';
import { Bell } from './turns.ts';

export class ThreadState {
  readonly kit: ThreadKit;
  readonly bell: Bell;
  readonly demand: DemandReports;
  /** Bytes that asynchronous calls hold. */
  asyncBytes = 0;
  private table: InstancePlaces | null = null;

  constructor(kit: ThreadKit) {
    this.kit = kit;
    this.bell = new Bell(kit);
    this.demand = new DemandReports(kit);
  }

  get instances(): InstancePlaces {
    return (this.table ??= new InstancePlaces(this.kit));
  }
}
