// Tracks whether the proxies that run an object's routes also have endpoints for its backends. Endpoints are live units
// and are not acknowledged, but the stream delivers them before any later change, and their first addresses are followed
// by one. Any addresses will do, because during a backend rollout the current ones would never be acknowledged. The order
// in which this replica saw routes and endpoints proves nothing, since another replica may see them the other way round.

import { isStandby, standbyOf } from '#proxy/common/contract/units/names.ts';
import { type CompileDelta, hasEndpoints } from '#operator/compile/result.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';

export class BackendIndex {
  /** Upstream unit → its endpoints unit. */
  private readonly upstreams = new Map<string, string>();
  /** Endpoints units that have, or had, usable addresses. */
  private readonly filled = new Set<string>();
  /** Endpoints unit → the number of its ready addresses. */
  private readonly ready = new Map<string, number>();

  take(delta: CompileDelta): void {
    for (const name of delta.removes) {
      this.upstreams.delete(name);
      this.filled.delete(name);
      this.ready.delete(name);
    }
    for (const { unit } of delta.upserts) {
      if (unit.kind === 'endpoints') {
        this.ready.set(unit.name, unit.content.addresses.filter(({ ready }) => ready).length);
        if (hasEndpoints(unit)) this.filled.add(unit.name);
      } else if (unit.kind === 'upstream') {
        const { endpoints } = unit.content;
        if (endpoints === null) this.upstreams.delete(unit.name);
        else this.upstreams.set(unit.name, endpoints);
      }
    }
  }

  readyIn(endpoints: string): number {
    return this.ready.get(endpoints) ?? 0;
  }

  /** Whether the endpoints behind these acknowledged units have reached the proxies too. */
  reached(units: Iterable<string>, acks: AckState): boolean {
    for (const name of units) {
      if (!this.upstreams.has(name) || isStandby(name)) continue;
      // Either the pool or its standby is enough to serve the route.
      if (!this.hasReached(name, acks) && !this.hasReached(standbyOf(name), acks)) return false;
    }
    return true;
  }

  private hasReached(upstream: string, { sessions }: AckState): boolean {
    const endpoints = this.upstreams.get(upstream);
    if (endpoints === undefined || !this.filled.has(endpoints)) return false;
    return sessions.every(
      ({ quarantined, holds, applied }) => quarantined || !holds(endpoints) || applied(endpoints) !== undefined,
    );
  }
}
