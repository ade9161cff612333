// The sink of a sidecar's push stream: the runtime, with the instance's own units and without a fleet. Sidecars do not
// share stats or limits, so their only report is the announcement of their instance.

import type { FleetMember, UnitSink } from '#proxy/runtime/sources/source.ts';
import { ownUnit, type Instance } from './own-units.ts';

export class SidecarSink {
  readonly fleet: FleetMember = {
    report: null,
    connected: () => this.changed(),
    hear: () => {},
    answer: (question) => Promise.reject(new Error(`a sidecar does not answer the question ${question}`)),
  };
  private readonly instance: Instance;
  private readonly listeners = new Set<() => void>();

  constructor(instance: Instance) {
    this.instance = instance;
  }

  /** `listener` is called after non-live units have changed, and when an operator accepts the connection. */
  onChange(listener: () => void): void {
    this.listeners.add(listener);
  }

  before(runtime: UnitSink): UnitSink {
    const sink: UnitSink = {
      onVerdict: null,
      fleet: this.fleet,
      apply: async (change) => {
        const upserts = change.upserts.map((unit) => ownUnit(unit, this.instance));
        const result = await runtime.apply({ ...change, upserts });
        this.changed();
        return result;
      },
      live: (change) => runtime.live(change),
      table: () => runtime.table(),
      largeContent: (digest) => runtime.largeContent?.(digest),
    };
    runtime.onVerdict = (result) => {
      sink.onVerdict?.(result);
      this.changed();
    };
    return sink;
  }

  private changed(): void {
    for (const listener of this.listeners) listener();
  }
}
