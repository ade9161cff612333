// The session of a key-value store. Notifications only identify the service to read again, so a lost, repeated or
// reordered one cannot leave a wrong state behind, and a burst of them costs one read.

import type { Instance, Watch } from './driver.ts';
import { RegistryError } from './registry-error.ts';
import type { Transport } from './transport.ts';

export interface Reader {
  /** The instances of each of the services, or why that service cannot be read. Rejects if the session has failed. */
  read(services: readonly string[]): Promise<ReadonlyMap<string, readonly Instance[] | RegistryError>>;
  /** Rejects unless the server is in contact with its cluster. */
  probe(): Promise<void>;
}

/** Limits a constantly changing registry to twenty reads a second. */
const restMs = 50;
/** A notification can be lost without a trace, for example in a proxy. */
const fullReadMs = 300_000;

export class Rereading {
  private readonly transport: Transport;
  private readonly watch: Watch;
  private readonly current = new Set<string>();
  private readonly failed = new Set<string>();
  private wake = new AbortController();

  constructor(transport: Transport, watch: Watch) {
    this.transport = transport;
    this.watch = watch;
    watch.onServices(() => {
      for (const service of this.current) if (!watch.services.has(service)) this.current.delete(service);
      this.wake.abort();
    });
  }

  changed(service: string): void {
    if (this.current.delete(service)) this.wake.abort();
  }

  /** Runs until the transport closes. Notifications must already be enabled. */
  async run(reader: Reader): Promise<void> {
    const { transport, watch, current, failed } = this;
    let [probeAt, fullReadAt] = [0, transport.clock.now() + fullReadMs];
    while (!transport.signal.aborted) {
      if (transport.clock.now() >= probeAt) {
        await reader.probe();
        watch.alive();
        probeAt = transport.clock.now() + transport.syncIntervalMs;
        for (const service of failed) current.delete(service);
        failed.clear();
      }
      if (transport.clock.now() >= fullReadAt) {
        current.clear();
        fullReadAt = transport.clock.now() + fullReadMs;
      }
      this.wake = new AbortController();
      const due = [...watch.services].filter((service) => !current.has(service));
      if (due.length === 0) await transport.pause(Math.max(1, probeAt - transport.clock.now()), this.wake.signal);
      else await this.read(due, reader);
    }
  }

  private async read(services: readonly string[], reader: Reader): Promise<void> {
    // A change during the read removes the service from the set again.
    for (const service of services) this.current.add(service);
    for (const [service, result] of await reader.read(services)) {
      if (result instanceof RegistryError) {
        this.failed.add(service);
        this.watch.fail(service, result);
      } else this.watch.report(service, result);
    }
    await this.transport.pause(restMs);
  }
}
