// Watches Consul. A service with its own blocking query costs nothing until it changes, but the query holds a connection,
// and an agent accepts only 200 from one address. So `consul.maxWatches` services have one, preferably those that have
// changed lately. The others share three queries (shared-watch.ts).

import { type Driver, eachService, type Watch } from '#operator/features/registries/discovery/driver.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { announcer } from './announcer.ts';
import { fitsInPath, healthPath, readService, reportHealth } from './api.ts';
import { changes, maxWaitMs } from './blocking.ts';
import { SharedWatch } from './shared-watch.ts';

/** The index also moves with unrelated changes, so a query may return at once every time. */
const serviceGapMs = 100;
/** A service keeps its query for this long after a change, so that busy services do not take it from each other. */
const keepMs = 60_000;

export const consul: Driver = {
  watch: (transport, watch) => new Session(transport, watch).run(),
  read: readService,
  announcer,
};

class Session {
  private readonly transport: Transport;
  private readonly watch: Watch;
  private readonly shared: SharedWatch;
  /** The services with their own query, and when each last changed. */
  private readonly own = new Map<string, number>();
  private onOwn: (() => void) | undefined;

  constructor(transport: Transport, watch: Watch) {
    this.transport = transport;
    this.watch = watch;
    this.shared = new SharedWatch(transport, watch, (service) => this.promote(service));
  }

  async run(): Promise<void> {
    const { transport, watch, own } = this;
    watch.onServices(() => this.assign());
    this.assign();
    const owners = {
      get services() {
        return new Set(own.keys());
      },
      onServices: (listener: () => void) => void (this.onOwn = listener),
    };
    await Promise.all([
      eachService(transport, owners, (service, signal) => this.follow(service, signal)),
      this.shared.run(),
    ]);
  }

  private assign(): void {
    const { own, transport } = this;
    const { services } = this.watch;
    for (const service of own.keys()) if (!services.has(service)) own.delete(service);
    for (const service of services) {
      if (own.size >= transport.spec.consul.maxWatches) break;
      if (!own.has(service) && fitsInPath(service)) own.set(service, -Infinity);
    }
    this.shared.want(new Set([...services].filter((service) => !own.has(service))));
    this.onOwn?.();
  }

  private promote(service: string): void {
    const now = this.transport.clock.now();
    let quietest: string | undefined;
    let since = now - keepMs;
    for (const [other, changedAt] of this.own) if (changedAt < since) [quietest, since] = [other, changedAt];
    if (quietest === undefined) return;
    this.own.delete(quietest);
    this.own.set(service, now);
    this.assign();
  }

  private async follow(service: string, signal: AbortSignal): Promise<void> {
    const { transport, watch, own } = this;
    // A query with an index that Consul has not reached blocks for the whole wait, so a restore can go unnoticed for
    // that long.
    const waitMs = Math.min(transport.syncIntervalMs, maxWaitMs);
    const query = { path: healthPath(service), waitMs, gapMs: serviceGapMs, signal };
    let previous: bigint | undefined;
    for await (const { answer, index } of changes(transport, query)) {
      if (signal.aborted) return;
      const hasInstances = reportHealth(transport, watch, service, answer);
      if (hasInstances && index !== (previous ?? index)) own.set(service, transport.clock.now());
      previous = index;
    }
  }
}
