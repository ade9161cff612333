// The replaced and removed upstreams of a data thread that running requests may still call. Each is kept until the last
// retired pipeline that uses it has ended (pipelines.ts).
//
// A retired upstream keeps each of its servers, and follows the endpoints of its Service, for as long as a current upstream
// of its namespace leads there too. Otherwise it begins calls to the last known addresses for only one more minute:
// addresses of Pods are reused, and a withdrawn server or grant must take effect.

import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { KeptUpstream } from '#proxy/pipeline/instance.ts';
import type { ResolvedNames } from '#proxy/runtime/threads/thread-messages.ts';
import type { UpstreamSlot } from '#proxy/upstream/slot.ts';
import type { UpstreamInstance } from '#proxy/upstream/upstream-instance.ts';
import { prefixOfEndpoints } from '#proxy/common/contract/units/names.ts';

export const withdrawnCallsMs = 60_000;

/** What retired upstreams need to know about the current configuration. */
interface CurrentUpstreams {
  readonly endpoints: ReadonlyMap<string, EndpointsContent>;
  usersOf(endpointsUnit: string): Iterable<UpstreamInstance>;
  usersOfHost(host: string): Iterable<UpstreamInstance>;
  /** Returns a slot of its own for `copy`, with the rate limit and the other settings of `slot`. */
  slotFor(copy: UpstreamInstance, slot: UpstreamSlot): UpstreamSlot;
}

type Server = UpstreamContent['servers'][number];

/** A server of a pool, or the pool's Service as a whole. */
type Destination = Server | 'service';

interface Retired {
  readonly slot: UpstreamSlot;
  readonly instance: UpstreamInstance;
  /** The unit whose endpoints it follows. After the port of a Service was renamed, this is the unit of the new name. */
  endpointsUnit: string | null;
  endpoints: EndpointsContent | null;
  holders: number;
  /**
   * The destinations that no current upstream leads to. Each is withdrawn after `withdrawnCallsMs`. Until then, its
   * value is the function that cancels the withdrawal. Afterwards the value is null.
   */
  readonly unlisted: Map<Destination, (() => void) | null>;
}

export class RetiredUpstreams {
  private readonly current: CurrentUpstreams;
  /** By the instance that was current before the change. */
  private readonly all = new Map<UpstreamInstance, Retired>();

  constructor(current: CurrentUpstreams) {
    this.current = current;
  }

  /** Keeps the version that `slot` has now. Call it before the change is committed, and review() afterwards. */
  keep(slot: UpstreamSlot): KeptUpstream | null {
    const { current: original } = slot;
    if (original === null) return null;
    const retired = this.all.getOrInsertComputed(original, (): Retired => {
      const instance = original.retiredCopy();
      const { content, endpoints } = original;
      const ownSlot = this.current.slotFor(instance, slot);
      return { slot: ownSlot, instance, endpointsUnit: content.endpoints, endpoints, holders: 0, unlisted: new Map() };
    });
    retired.holders++;
    return {
      upstream: retired.slot,
      release: () => {
        if (--retired.holders > 0) return;
        this.all.delete(original);
        for (const cancel of retired.unlisted.values()) cancel?.();
        retired.instance.dispose();
        retired.slot.rate?.dispose();
      },
    };
  }

  /** Must be called after each change, because any change may remove the last route to a server. */
  review(): void {
    for (const retired of this.all.values()) {
      const { instance } = retired;
      const unit = this.unitInUse(retired);
      if (unit !== null) {
        retired.endpointsUnit = unit;
        retired.endpoints = this.current.endpoints.get(unit) ?? retired.endpoints;
      }
      // Both names are null for an upstream without a Service.
      this.setListed(retired, 'service', unit === retired.endpointsUnit);
      for (const server of instance.content.servers) this.setListed(retired, server, this.isListed(server, instance));
      this.applyWithdrawals(retired);
    }
  }

  setEndpoints(unit: string, endpoints: EndpointsContent): void {
    for (const retired of this.all.values()) {
      if (retired.endpointsUnit !== unit || !this.isUsed(unit, retired.instance)) continue;
      retired.endpoints = endpoints;
      retired.instance.setEndpoints(endpoints);
    }
  }

  setResolved(names: ResolvedNames): void {
    for (const { instance } of this.all.values()) instance.setResolved(names);
  }

  private setListed(retired: Retired, destination: Destination, isListed: boolean): void {
    const { unlisted, instance } = retired;
    if (isListed) {
      unlisted.get(destination)?.();
      unlisted.delete(destination);
    } else if (!unlisted.has(destination)) {
      const withdraw = (): void => {
        unlisted.set(destination, null);
        this.applyWithdrawals(retired);
      };
      unlisted.set(destination, instance.clock.timer(withdrawnCallsMs, withdraw));
    }
  }

  private applyWithdrawals({ instance, endpoints, endpointsUnit, unlisted }: Retired): void {
    const { servers } = instance.content;
    const withdrawn = servers.filter((server) => unlisted.get(server) === null);
    const hasService = endpointsUnit !== null && unlisted.get('service') !== null;
    instance.isClosed = !hasService && withdrawn.length === servers.length;
    // A closed instance keeps its endpoints, because it may share its pool set with other retired upstreams.
    if (instance.isClosed) return;
    instance.withdraw(withdrawn);
    const usable = hasService ? endpoints : null;
    if (instance.endpoints !== usable) instance.setEndpoints(usable);
  }

  /** The endpoints unit by which the namespace now reaches the same port of the same Service. Null if there is none. */
  private unitInUse({ endpointsUnit: unit, endpoints, instance, unlisted }: Retired): string | null {
    if (unit === null || this.isUsed(unit, instance)) return unit;
    if (unlisted.has('service') || endpoints === null || endpoints.addresses.length === 0) return null;
    const service = prefixOfEndpoints(unit);
    for (const [other, content] of this.current.endpoints) {
      if (other.startsWith(service) && sameValue(content, endpoints) && this.isUsed(other, instance)) return other;
    }
    return null;
  }

  private isUsed(endpointsUnit: string, { namespace }: UpstreamInstance): boolean {
    for (const user of this.current.usersOf(endpointsUnit)) if (user.namespace === namespace) return true;
    return false;
  }

  private isListed({ host, port }: Server, { namespace }: UpstreamInstance): boolean {
    for (const user of this.current.usersOfHost(host)) {
      const hasServer = user.content.servers.some((server) => server.host === host && server.port === port);
      if (hasServer && user.namespace === namespace) return true;
    }
    return false;
  }
}
