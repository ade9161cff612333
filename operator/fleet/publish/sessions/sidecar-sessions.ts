// Special handling for sidecar sessions, of which there are thousands. They leave room for the gateway's proxies,
// status is notified of them in batches, and their reports are not shared with the fleet.

import {
  instanceReport,
  instanceTopic,
  serviceOfSidecar,
  type InstanceReport,
  type MeshServiceName,
} from '#proxy/common/contract/sidecar.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Session } from './session.ts';
import type { View } from '../views/view.ts';

/** Fractions of the operator's session limit. */
export const sidecarShares = { all: 0.9, namespace: 0.5 };
const batchMs = 200;

interface SidecarDeps {
  readonly clock: Clock;
  readonly maxSessions: number;
  readonly acked: (units: readonly string[]) => void;
}

export class SidecarSessions {
  /** Null if announcements are ignored, as in a cluster. */
  onInstance: ((service: MeshServiceName, report: InstanceReport) => void) | null = null;
  /** Sessions that were refused because there are too many. */
  refused = 0;
  private readonly deps: SidecarDeps;
  private readonly perNamespace = new Map<string, number>();
  private count = 0;
  private readonly units = new Set<string>();
  private readonly views = new Set<View>();
  private isPending = false;

  constructor(deps: SidecarDeps) {
    this.deps = deps;
  }

  /** False if there is no room. */
  enter(audiences: readonly string[]): boolean {
    const { maxSessions } = this.deps;
    const own = this.perNamespace.get(namespaceOf(audiences)) ?? 0;
    if (this.count >= maxSessions * sidecarShares.all || own >= maxSessions * sidecarShares.namespace) {
      this.refused++;
      return false;
    }
    this.add(audiences, 1);
    return true;
  }

  leave(audiences: readonly string[]): void {
    this.add(audiences, -1);
  }

  changed({ view }: Session, units: readonly string[] | 'all'): void {
    if (units === 'all') this.views.add(view);
    else for (const unit of units) this.units.add(unit);
    if (this.isPending) return;
    this.isPending = true;
    this.deps.clock.timer(batchMs, () => this.notify());
  }

  reported(audiences: readonly string[], topic: string, payload: unknown): void {
    if (topic !== instanceTopic || this.onInstance === null) return;
    const service = serviceOfSidecar(audiences);
    const report = instanceReport.safeParse(payload).data;
    if (service !== null && report !== undefined) this.onInstance(service, report);
  }

  private add(audiences: readonly string[], step: number): void {
    const namespace = namespaceOf(audiences);
    const own = (this.perNamespace.get(namespace) ?? 0) + step;
    this.count += step;
    if (own === 0) this.perNamespace.delete(namespace);
    else this.perNamespace.set(namespace, own);
  }

  private notify(): void {
    for (const view of this.views) for (const unit of view.names()) this.units.add(unit);
    const units = [...this.units];
    this.units.clear();
    this.views.clear();
    this.isPending = false;
    this.deps.acked(units);
  }
}

function namespaceOf(audiences: readonly string[]): string {
  return serviceOfSidecar(audiences)?.namespace ?? '';
}
