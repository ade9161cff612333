// Follows the services that have no blocking query of their own, without ever reading the instances of other services.
//
//   a check starts or stops failing ─▶ read its service
//   the catalog or a node's check changes ─▶ ask for the index of each service ─▶ read those whose index has moved
//
// Consul does not report which service a catalog change affects. A probe for an index has an empty body.

import type { Watch } from '#operator/features/registries/discovery/driver.ts';
import {
  type Answer,
  expectSuccess,
  jsonOf,
  type Transport,
} from '#operator/features/registries/discovery/transport.ts';
import { inBatches, scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { fitsInPath, healthPath, isFiltered, readService, reportHealth, request } from './api.ts';
import { changes, indexOf, maxWaitMs, RewoundError } from './blocking.ts';

const gapMs = 400;
/** Limits a constantly changing catalog to 200 probes a second, unless `syncInterval` requires more. */
const probeCostMs = 5;
/** Services that are due for a read wait for this many probes at most. */
const probesAtOnce = 32;
/** Some changes wake none of the queries, such as new permissions of the token. */
const refreshMs = 60_000;
const matchesNothing = 'Node.Node == ""';

export class SharedWatch {
  private readonly transport: Transport;
  private readonly watch: Watch;
  private readonly onChanged: (service: string) => void;
  /** The index of each service at its last read, or 0. */
  private readonly indexes = new Map<string, bigint>();
  private readonly toRead = new Set<string>();
  private toProbe: string[] = [];
  private probedAt = -Infinity;
  private mayHaveChanged = false;
  /** The queries that this Consul, or a proxy in front of it, does not answer. */
  private readonly unanswered = new Set<string>();
  private wake = new AbortController();

  /** `onChanged` is called when a service with instances has changed. */
  constructor(transport: Transport, watch: Watch, onChanged: (service: string) => void) {
    this.transport = transport;
    this.watch = watch;
    this.onChanged = onChanged;
  }

  want(services: ReadonlySet<string>): void {
    for (const service of this.indexes.keys()) if (!services.has(service)) this.indexes.delete(service);
    for (const service of services) {
      if (this.indexes.has(service)) continue;
      this.indexes.set(service, 0n);
      this.toRead.add(service);
    }
    this.wake.abort();
  }

  /** Runs until the transport closes. It makes no request while it has no services. */
  async run(): Promise<void> {
    const { transport } = this;
    while (!transport.signal.aborted) {
      if (this.indexes.size === 0) {
        await this.sleep(refreshMs);
        continue;
      }
      const done = new AbortController();
      const signal = AbortSignal.any([transport.signal, done.signal]);
      await Promise.all([
        this.work().finally(() => done.abort()),
        this.listen('/v1/catalog/services', signal, () => (this.mayHaveChanged = true)),
        this.listen('/v1/health/state/critical', signal, this.checkReader()),
        this.listen('/v1/health/state/warning', signal, this.checkReader()),
      ]);
    }
  }

  /** One loop makes all reads, so that an older response never overtakes a newer one. */
  private async work(): Promise<void> {
    const { transport, toRead } = this;
    while (!transport.signal.aborted && this.indexes.size > 0) {
      const due = [...toRead];
      toRead.clear();
      await inBatches(due, (service) => this.read(service));
      await inBatches(this.toProbe.splice(0, probesAtOnce), (service) => this.probe(service));
      if (toRead.size > 0 || this.toProbe.length > 0) continue;
      const leftMs = this.probedAt + this.intervalMs() - transport.clock.now();
      if (leftMs > 0) await this.sleep(leftMs);
      else
        [this.toProbe, this.probedAt, this.mayHaveChanged] = [[...this.indexes.keys()], transport.clock.now(), false];
    }
  }

  private intervalMs(): number {
    const { syncIntervalMs } = this.transport;
    if (this.mayHaveChanged) return Math.max(gapMs, Math.min(syncIntervalMs, this.indexes.size * probeCostMs));
    return this.unanswered.size > 0 ? syncIntervalMs : Math.max(syncIntervalMs, refreshMs);
  }

  private sleep(ms: number): Promise<void> {
    this.wake = new AbortController();
    return this.transport.pause(ms, this.wake.signal);
  }

  private async probe(service: string): Promise<void> {
    const known = this.indexes.get(service) ?? 0n;
    if (known > 0n) {
      const answer = await request(this.transport, { path: healthPath(service), query: { filter: matchesNothing } });
      if (answer.status === 200 && !isFiltered(answer) && indexOf(answer, known) === known) return;
    }
    await this.read(service);
  }

  private async read(service: string): Promise<void> {
    const { transport, watch, indexes } = this;
    const known = indexes.get(service);
    if (known === undefined) return;
    if (!fitsInPath(service)) {
      return readService(transport, service).then(
        (instances) => watch.report(service, instances),
        (error: unknown) => watch.fail(service, error),
      );
    }
    const answer = await request(transport, { path: healthPath(service) });
    if (!indexes.has(service)) return;
    const index = indexOf(answer, known);
    const hasInstances = reportHealth(transport, watch, service, answer);
    // New permissions do not move the index, so a hidden service is read instead of probed.
    indexes.set(service, hasInstances || !isFiltered(answer) ? index : 0n);
    if (hasInstances && known > 0n && index > known) this.onChanged(service);
  }

  private async listen(path: string, signal: AbortSignal, take: (answer: Answer) => void): Promise<void> {
    while (!signal.aborted) {
      try {
        let previous = 0n;
        for await (const { answer, index } of changes(this.transport, { path, waitMs: maxWaitMs, gapMs, signal })) {
          expectSuccess(answer);
          if (index !== previous) take(answer);
          previous = index;
          this.unanswered.delete(path);
          this.wake.abort();
        }
      } catch (error) {
        const isOfServer = !(error instanceof RegistryError) || error.reason === 'Unreachable';
        if (isOfServer || error instanceof RewoundError) throw error;
        this.unanswered.add(path);
        this.wake.abort();
        await this.transport.pause(refreshMs, signal);
      }
    }
  }

  /** Returns a function that compares each list of checks with the one before. */
  private checkReader(): (answer: Answer) => void {
    let before: ReadonlyMap<string, string> | undefined;
    return (answer) => {
      const checks = listOf(jsonOf(answer)).map(mappingOf);
      const now = new Map(
        checks.map((check) => [JSON.stringify([check['Node'], check['CheckID']]), scalarText(check['ServiceName'])]),
      );
      const names = new Set<string>();
      for (const [key, name] of now) if (before?.has(key) === false) names.add(name.toLowerCase());
      for (const [key, name] of before ?? []) if (!now.has(key)) names.add(name.toLowerCase());
      // The check of a node has no service. Before the first list, any check may have changed.
      if (before === undefined || names.has('')) this.mayHaveChanged = true;
      for (const service of this.indexes.keys()) if (names.has(service.toLowerCase())) this.toRead.add(service);
      before = now;
    };
  }
}
