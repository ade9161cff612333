// Tracks the DNS names that the table's upstreams use, so that the main thread resolves exactly those. Names are
// reference-counted, because the cost of a change must not grow with the table.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import { upstreamContent } from '#proxy/common/contract/units/units.ts';
import { listOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { goneAfterMs, type Resolver, type UnresolvedName } from '#proxy/common/primitives/net/resolver.ts';
import { needsLookup } from '#proxy/upstream/connections/http-proxy.ts';
import type { ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import { httpProxyAdvice } from '#proxy/common/process/egress/route.ts';

export class NamesInUse {
  private readonly byUnit = new Map<string, readonly string[]>();
  private readonly counts = new Map<string, number>();

  hasAll(names: Iterable<string>): boolean {
    for (const name of names) if (!this.counts.has(name)) return false;
    return true;
  }

  /** After a change, limits resolution to the names of the running units. */
  settle(accepted: readonly WireUnit[], removes: readonly string[], resolver: Resolver): void {
    let touched = false;
    for (const unit of accepted) touched = this.set(unit.name, namesOfUnit(unit)) || touched;
    for (const name of removes) touched = this.set(name, []) || touched;
    if (touched) void resolver.use(this.all());
  }

  all(): Iterable<string> {
    return this.counts.keys();
  }

  /** Asks DNS again for the names of the pools in which requests have got no connection. */
  recheck(failures: readonly ServerFailures[], resolver: Resolver): void {
    for (const { upstream, isUnreachable } of failures)
      if (isUnreachable === true) for (const name of this.byUnit.get(upstream) ?? []) resolver.recheck(name);
  }

  *states(resolver: Resolver): Generator<UnitState> {
    const reasons = new Map(Array.from(resolver.unresolved(), (each) => [each.name, whyUnresolved(each)]));
    if (reasons.size === 0) return;
    for (const [unit, names] of this.byUnit) {
      for (const name of names) {
        const reason = reasons.get(name);
        if (reason === undefined) continue;
        yield { unit, kind: 'name', subject: `host name ${name}`, state: 'unresolved', degraded: true, reason };
      }
    }
  }

  private set(unit: string, names: readonly string[]): boolean {
    const former = this.byUnit.get(unit) ?? [];
    if (former.length === names.length && former.every((name) => names.includes(name))) return false;
    for (const name of names) this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    for (const name of former) {
      const count = (this.counts.get(name) ?? 0) - 1;
      if (count > 0) this.counts.set(name, count);
      else this.counts.delete(name);
    }
    if (names.length === 0) this.byUnit.delete(unit);
    else this.byUnit.set(unit, names);
    return true;
  }
}

function whyUnresolved({ name, isGone, hasAddresses }: UnresolvedName): string {
  const advice = httpProxyAdvice({ scheme: 'https', host: name, port: 443 });
  if (!isGone) return `DNS gives no address for it${advice}`;
  const effect = hasAddresses ? `, so it loses its addresses within ${goneAfterMs / 1000} s` : advice;
  return `DNS says that it does not exist${effect}`;
}

/**
 * The DNS names of an upstream's servers.
 * Empty for other kinds, and for content that the data threads will reject too.
 */
export function namesOfUnit(unit: WireUnit): readonly string[] {
  if (unit.kind !== 'upstream') return [];
  // Most upstreams have endpoints instead of servers, and validating thousands of them would delay the start.
  if (listOf(memberOf(unit.content, 'servers')).length === 0) return [];
  const parsed = upstreamContent.safeParse(unit.content);
  const hosts = parsed.success ? parsed.data.servers.filter(needsLookup).map(({ host }) => host) : [];
  return [...new Set(hosts)];
}
