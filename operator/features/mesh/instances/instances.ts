// The instances that sidecars outside Kubernetes announce. They become EndpointSlices in the store, so compile stays
// pure.
//
//   alive ─▶ UP ─ three heartbeats without `alive` ─▶ OUT_OF_SERVICE ─ 20 minutes without it ─▶ gone      leaving ─▶ gone
//
// Silence never empties a service, because the operator itself may be cut off. Silent instances therefore stay up as
// long as no other instance of their service reports that it is alive.

import { serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import { noMetadata, type RawObject } from '#operator/resources/object.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { announcedInstanceLabel, type InstanceReport, type MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';

export const instanceBounds = { perService: 1_000, all: 20_000 };
const missedHeartbeats = 3;
const forgetMs = 20 * 60_000;

export interface InstancesDeps {
  readonly apply: (events: readonly ObjectEvent[]) => void;
  readonly clock: Clock;
  readonly log: Log;
}

export interface InstanceRow {
  readonly service: MeshServiceName;
  readonly report: InstanceReport;
  readonly status: 'UP' | 'OUT_OF_SERVICE';
}

interface Instance {
  readonly service: MeshServiceName;
  readonly name: string;
  report: InstanceReport;
  /** The instance reported `alive` within the last few heartbeats. */
  isFresh: boolean;
  /** The state in the store. Null until the instance is stored. */
  stored: { readonly ready: boolean; readonly labels: InstanceReport['labels'] } | null;
  cancel: () => void;
}

export class Instances implements Disposable {
  /** Announcements that were ignored because of `instanceBounds`. */
  refused = 0;
  private readonly deps: InstancesDeps;
  private readonly services = new Map<string, Map<string, Instance>>();
  private count = 0;

  constructor(deps: InstancesDeps) {
    this.deps = deps;
  }

  take(service: MeshServiceName, report: InstanceReport): void {
    const name = nameOf(service, report);
    const known = this.services.get(keyOf(service))?.get(name);
    const instance = known ?? (report.state === 'alive' ? this.add(service, name, report) : undefined);
    if (instance === undefined) return;
    if (report.state === 'leaving') return this.remove(instance);
    const isSame = instance.isFresh && instance.stored !== null && sameValue(instance.report, report);
    instance.report = report;
    if (report.state === 'alive') this.refresh(instance);
    if (!isSame) this.store(service);
  }

  rows(): InstanceRow[] {
    return this.all().map(({ service, report, stored }) => ({
      service,
      report,
      status: stored?.ready === true ? 'UP' : 'OUT_OF_SERVICE',
    }));
  }

  [Symbol.dispose](): void {
    for (const instance of this.all()) instance.cancel();
  }

  private all(): Instance[] {
    return [...this.services.values()].flatMap((instances) => [...instances.values()]);
  }

  private add(service: MeshServiceName, name: string, report: InstanceReport): Instance | undefined {
    const instances = this.services.get(keyOf(service)) ?? new Map<string, Instance>();
    if (instances.size >= instanceBounds.perService || this.count >= instanceBounds.all) {
      if (this.refused++ === 0)
        this.deps.log.warn({ service: keyOf(service) }, 'too many instances; ignoring new ones');
      return undefined;
    }
    const instance = { service, name, report, isFresh: true, stored: null, cancel: () => {} };
    this.services.set(keyOf(service), instances.set(name, instance));
    this.count++;
    return instance;
  }

  private refresh(instance: Instance): void {
    const { clock } = this.deps;
    const freshMs = missedHeartbeats * instance.report.intervalMs;
    instance.cancel();
    instance.isFresh = true;
    instance.cancel = clock.timer(freshMs, () => {
      instance.isFresh = false;
      instance.cancel = clock.timer(Math.max(0, forgetMs - freshMs), () => this.remove(instance));
      this.store(instance.service);
    });
  }

  private remove({ service, name, cancel, report }: Instance): void {
    cancel();
    const instances = this.services.get(keyOf(service));
    instances?.delete(name);
    if (instances?.size === 0) this.services.delete(keyOf(service));
    this.count--;
    this.deps.log.info({ service: keyOf(service), ip: report.ip, port: report.port }, 'an instance is gone');
    this.store(service, [{ type: 'delete', key: { kind: 'EndpointSlice', namespace: service.namespace, name } }]);
  }

  private store(service: MeshServiceName, events: ObjectEvent[] = []): void {
    const instances = [...(this.services.get(keyOf(service))?.values() ?? [])];
    const isAnyFresh = instances.some(({ isFresh }) => isFresh);
    for (const instance of instances) {
      const { ip, port, labels, state } = instance.report;
      const ready = instance.isFresh || (state === 'alive' && !isAnyFresh);
      if (sameValue(instance.stored, { ready, labels })) continue;
      if (instance.stored?.ready !== ready) {
        const fields = { service: keyOf(service), ip, port };
        if (ready) this.deps.log.info(fields, 'an instance is up');
        else this.deps.log.warn({ ...fields, reason: reasons[state] }, 'an instance is out of service');
      }
      instance.stored = { ready, labels };
      events.push({ type: 'upsert', object: sliceOf(instance, ready) });
    }
    if (events.length > 0) this.deps.apply(events);
  }
}

const reasons = { alive: 'its sidecar is silent', failing: 'its alive probe fails', leaving: 'it is leaving' };

function nameOf(service: MeshServiceName, { ip, port }: InstanceReport): string {
  return `${service.name}.${ip.replaceAll(':', '-')}.${port}`;
}

export function sliceOf({ service, report }: Pick<Instance, 'service' | 'report'>, ready: boolean): RawObject {
  const { ip, port, labels } = report;
  return {
    ...noMetadata,
    kind: 'EndpointSlice',
    namespace: service.namespace,
    name: nameOf(service, report),
    labels: { ...labels, [serviceNameLabel]: service.name, [announcedInstanceLabel]: 'true' },
    spec: {
      addressType: ip.includes(':') ? 'IPv6' : 'IPv4',
      endpoints: [{ addresses: [ip], conditions: { ready } }],
      ports: [{ name: 'sidecar-incoming', port }],
    },
  };
}

function keyOf({ namespace, name }: MeshServiceName): string {
  return `${namespace}/${name}`;
}
