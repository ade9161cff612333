import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { breakerStates, type CircuitBreaker, sharedBreaker } from '#proxy/upstream/resilience/circuit-breaker.ts';

export class Breakers {
  private readonly arena: SharedArena;
  private readonly byUnit = new Map<string, CircuitBreaker>();

  constructor(arena: SharedArrayBuffer) {
    // A full arena is reported by the data threads.
    this.arena = new SharedArena(arena, () => {});
  }

  settle(accepted: readonly WireUnit[], removes: readonly string[]): void {
    for (const name of removes) this.byUnit.delete(name);
    for (const { kind, name, content } of accepted) {
      // The data threads have validated accepted units.
      const upstream = kind === 'upstream' ? (content as UpstreamContent | null) : null;
      if (upstream?.breaker === undefined) this.byUnit.delete(name);
      else this.byUnit.set(name, sharedBreaker(upstream.routeBackend ?? name, upstream.breaker, this.arena));
    }
  }

  *samples(): Generator<Sample> {
    for (const [name, { state }] of this.byUnit) {
      yield [{ upstream: labelOf({ kind: 'upstream', name }) }, breakerStates.indexOf(state)];
    }
  }
}
