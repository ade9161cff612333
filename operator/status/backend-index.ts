// Tracks whether the proxies that run an object's routes also have endpoints for its backends. Endpoints are live units
// and are not acknowledged, but the stream delivers them before any later change. If the endpoints had addresses by the
// time their upstream changed, the upstream's ack covers them. If the first addresses came later, a session must
// acknowledge some later change. Any addresses will do, because during a backend rollout the current ones would never
// be acknowledged.

import { type CompileDelta, hasEndpoints } from '#operator/compile/result.ts';
import type { AckState } from './acks.ts';

export class BackendIndex {
  /** Counts compile results. */
  private step = 0;
  /** Upstream unit → its endpoints unit, and the step that gave it its content. */
  private readonly upstreams = new Map<string, { readonly endpoints: string; readonly since: number }>();
  /** Endpoints unit → the step at which it first had usable addresses. */
  private readonly filled = new Map<string, number>();
  /** Endpoints unit → the number of its ready addresses. */
  private readonly ready = new Map<string, number>();

  take(delta: CompileDelta): void {
    this.step++;
    for (const name of delta.removes) {
      this.upstreams.delete(name);
      this.filled.delete(name);
      this.ready.delete(name);
    }
    for (const { unit } of delta.upserts) {
      if (unit.kind === 'endpoints') {
        this.ready.set(unit.name, unit.content.addresses.filter(({ ready }) => ready).length);
        if (hasEndpoints(unit) && !this.filled.has(unit.name)) this.filled.set(unit.name, this.step);
      } else if (unit.kind === 'upstream') {
        const { endpoints } = unit.content;
        if (endpoints === null) this.upstreams.delete(unit.name);
        else this.upstreams.set(unit.name, { endpoints, since: this.step });
      }
    }
  }

  readyIn(endpoints: string): number {
    return this.ready.get(endpoints) ?? 0;
  }

  /** Whether the endpoints behind these acknowledged units have reached the proxies too. */
  reached(units: Iterable<string>, { sessions }: AckState): boolean {
    for (const name of units) {
      const upstream = this.upstreams.get(name);
      if (upstream === undefined) continue;
      const { endpoints, since } = upstream;
      const filled = this.filled.get(endpoints);
      if (filled === undefined) return false;
      if (filled <= since) continue;
      const lacking = sessions.some(
        ({ quarantined, holds, applied }) => !quarantined && holds(endpoints) && applied(endpoints) === undefined,
      );
      if (lacking) return false;
    }
    return true;
  }
}
