import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { breakerStates, type CircuitBreaker, sharedBreaker } from '#proxy/upstream/resilience/circuit-breaker.ts';
import { CounterLease } from '#proxy/common/process/counter-lease.ts';

export class Breakers {
  private readonly arena: SharedArena;
  private readonly byUnit = new Map<
    string,
    { readonly identity: string; readonly breaker: CircuitBreaker; readonly lease: CounterLease }
  >();

  constructor(arena: SharedArrayBuffer) {
    // A full arena is reported by the data threads.
    this.arena = new SharedArena(arena);
  }

  settle(accepted: readonly WireUnit[], removes: readonly string[]): void {
    for (const name of removes) this.remove(name);
    for (const { kind, name, content } of accepted) {
      // The data threads have validated accepted units.
      const upstream = kind === 'upstream' ? (content as UpstreamContent | null) : null;
      this.remove(name);
      if (upstream?.breaker === undefined) continue;
      const lease = new CounterLease(name);
      const identity = identityOf({ name, content });
      const breaker = sharedBreaker(upstream.routeBackend ?? identity, upstream.breaker, this.arena.counters, lease);
      this.byUnit.set(name, { identity, breaker, lease });
    }
  }

  private remove(name: string): void {
    this.byUnit.get(name)?.lease.release();
    this.byUnit.delete(name);
  }

  *samples(): Generator<Sample> {
    for (const { identity, breaker } of this.byUnit.values()) {
      yield [{ upstream: labelOf({ kind: 'upstream', name: identity }) }, breakerStates.indexOf(breaker.state)];
    }
  }
}
