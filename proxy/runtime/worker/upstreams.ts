// The upstreams of a data thread, their slots and their addresses. Addresses come from DNS names, which the main thread
// resolves, and from endpoints units. They are updated in place, and only in the upstreams that use them.

import type { HasStates, UnitState } from '#proxy/common/contract/reports/live-state.ts';
import { standbyOf } from '#proxy/common/contract/units/names.ts';
import type { EndpointsContent, UpstreamContent, Unit } from '#proxy/common/contract/units/units.ts';
import { ManyMap } from '#proxy/common/primitives/collections.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { privateCounters } from '#proxy/common/process/counter-lease.ts';
import { endpointServers, preferNear } from '#proxy/upstream/connections/endpoint-servers.ts';
import type { ConnectDeps } from '#proxy/upstream/connections/connect.ts';
import { withSharedTls } from '#proxy/upstream/connections/connection-settings.ts';
import { AwaitedCalls } from '#proxy/upstream/health/awaited.ts';
import { ForwardingUpstream } from '#proxy/upstream/forwarding-upstream.ts';
import { PoolRate } from '#proxy/upstream/resilience/pool-rate.ts';
import { UpstreamSlot } from '#proxy/upstream/slot.ts';
import type { Forwarder, ForwarderSettings } from '#proxy/upstream/upstream.ts';
import { createQueues, disposeQueues, type UpstreamDeps, type UpstreamQueues } from '#proxy/upstream/deps.ts';
import { createUpstream, type UpstreamInstance } from '#proxy/upstream/upstream-instance.ts';
import { References } from './references.ts';
import { RetiredUpstreams } from './retired-upstreams.ts';
import type { Staged } from './staged.ts';
import type { ResolvedNames, ServerNews } from '#proxy/runtime/threads/thread-messages.ts';

export class Upstreams {
  readonly slots = new References((name) => new UpstreamSlot(name));
  private readonly deps: UpstreamDeps;
  readonly queues: UpstreamQueues;
  readonly retired = new RetiredUpstreams(this);
  readonly endpoints = new Map<string, EndpointsContent>();
  /** The connections of TCP and TLS routes, by endpoints unit. */
  private readonly streams = new Map<string, AwaitedCalls>();
  private readonly contents = new Map<string, UpstreamContent>();
  /** Upstreams by the host of a server, or by endpoints unit. */
  private readonly users = new ManyMap();
  /** Key: the upstream. A starting thread receives this data before it has built the upstream. */
  private readonly unhealthy = new Map<string, readonly string[]>();

  /** Addresses that the main thread sent while the current change was being prepared. */
  private news: Record<string, readonly string[]> = {};

  constructor(deps: UpstreamDeps) {
    this.queues = createQueues(deps);
    this.deps = { ...deps, shared: this.queues };
  }

  get connectDeps(): ConnectDeps {
    return this.queues.connect;
  }

  endpointsOf(unit: string): EndpointsContent | null {
    return this.endpoints.get(unit) ?? null;
  }

  streamsTo(unit: string): AwaitedCalls {
    return this.streams.getOrInsertComputed(unit, () => new AwaitedCalls());
  }

  begin(): void {
    this.news = {};
  }

  forwarder(name: string, settings: ForwarderSettings, outside: boolean): Forwarder {
    return new ForwardingUpstream(name, { ...settings, outside }, { ...this.deps, shared: this.queues });
  }

  /** Throws if the build fails. */
  prepare(unit: Unit<'upstream'>, resolved: ResolvedNames): Staged {
    const { name } = unit;
    const content = withSharedTls(unit.content);
    const namespace = unit.origins[0]?.namespace ?? '';
    const instance = createUpstream(name, content, this.deps, namespace);
    instance.setResolved(resolved);
    const space = content.bufferRequests === true ? this.deps.bodySpace : undefined;
    const bodyBuffer = space === undefined ? null : { space, namespace };
    return {
      commit: () => {
        const slot = this.slots.slot(name);
        const previous = slot.current;
        instance.setResolved(this.news);
        if (content.endpoints !== null) instance.setEndpoints(this.endpoints.get(content.endpoints) ?? null);
        if (previous !== null) instance.inherit(previous);
        instance.selector?.setUnhealthy(this.unhealthy.get(name) ?? []);
        slot.current = instance;
        this.setRate(slot, content.rate);
        slot.bodyBuffer = bodyBuffer;
        previous?.dispose();
        this.forgetUses(name);
        this.contents.set(name, content);
        for (const used of uses(content)) this.users.add(used, name);
        slot.changed();
      },
      discard: () => instance.dispose(),
    };
  }

  remove(name: string): void {
    const slot = this.slots.find(name);
    if (slot === null || slot.current === null) return;
    slot.current.dispose();
    slot.current = null;
    this.setRate(slot, undefined);
    this.forgetUses(name);
  }

  slotFor(copy: UpstreamInstance, { name, bodyBuffer }: UpstreamSlot): UpstreamSlot {
    const slot = new UpstreamSlot(name);
    slot.current = copy;
    slot.bodyBuffer = bodyBuffer;
    this.setRate(slot, copy.content.rate);
    copy.selector?.setUnhealthy(this.unhealthy.get(name) ?? []);
    return slot;
  }

  /** Null if the unit was removed. */
  setEndpoints(name: string, all: EndpointsContent | null): void {
    const content = all === null ? null : preferNear(all, this.deps.locality ?? {});
    if (all?.addresses.some(({ meshId }) => meshId !== undefined) === true) this.deps.mesh?.need();
    const before = this.endpointsOf(name);
    if (content === null) this.endpoints.delete(name);
    else this.endpoints.set(name, content);
    this.updateStreams(name, before, content);
    if (content !== null) this.retired.setEndpoints(name, content);
    for (const user of this.usersOf(name)) {
      user.setEndpoints(content);
      this.slots.find(user.name)?.changed();
    }
  }

  setResolved(names: ResolvedNames): void {
    Object.assign(this.news, names);
    this.retired.setResolved(names);
    const touched = new Set<UpstreamInstance>();
    for (const name of Object.keys(names)) for (const user of this.usersOfHost(name)) touched.add(user);
    for (const user of touched) {
      user.setResolved(names);
      this.slots.find(user.name)?.changed();
    }
  }

  *states(): Generator<UnitState> {
    for (const slot of this.slots.values()) {
      const instance: (UpstreamInstance & HasStates) | null = slot.current;
      for (const state of instance?.states?.() ?? []) yield { ...state, unit: slot.name };
      for (const state of slot.rate?.states() ?? []) yield { ...state, unit: slot.name };
      const standby = instance?.content.hasStandby && slot.standbyState(this.slots.find(standbyOf(slot.name)));
      if (standby) yield { ...standby, unit: slot.name };
    }
  }

  setServers(news: ServerNews): void {
    if ('ejection' in news) return void this.slots.find(news.upstream)?.current?.selector?.eject(news.ejection);
    for (const upstream of news.upstreams) {
      if (news.unhealthy.length === 0) this.unhealthy.delete(upstream);
      else this.unhealthy.set(upstream, news.unhealthy);
      const slot = this.slots.find(upstream);
      slot?.current?.selector?.setUnhealthy(news.unhealthy);
      slot?.changed();
    }
  }

  dispose(): void {
    for (const name of this.contents.keys()) this.remove(name);
    disposeQueues(this.queues);
  }

  private updateStreams(unit: string, before: EndpointsContent | null, now: EndpointsContent | null): void {
    const streams = this.streams.get(unit);
    if (streams === undefined) return;
    if (now === null) return void this.streams.delete(unit);
    const pools = endpointServers(now, false).map(({ ip, port }) => ({ endpoint: joinHostPort(ip, port) }));
    streams.endpointsChanged({ before, now, targets: [{ pools }] }, this.queues);
  }

  private setRate(slot: UpstreamSlot, rate: UpstreamContent['rate']): void {
    const former = slot.rate;
    slot.rate = rate === undefined ? null : this.createRate(slot, rate);
    // Disposed of last, so that an unchanged limit keeps its count.
    former?.dispose();
  }

  private createRate({ name, identity = name }: UpstreamSlot, rate: NonNullable<UpstreamContent['rate']>): PoolRate {
    const { deps } = this;
    return new PoolRate(name, rate, {
      now: () => (deps.common ?? deps).now(),
      timer: (ms, run) => deps.timer(ms, run),
      sharedByAll: deps.common?.counters ?? ((_, slots) => privateCounters(slots)),
      count: (event) => deps.common?.count?.(identity, `rate_limit_${event}`),
    });
  }

  usersOfHost(host: string): Generator<UpstreamInstance> {
    return this.usersOf(`name ${host}`);
  }

  *usersOf(used: string): Generator<UpstreamInstance> {
    for (const name of this.users.of(used)) {
      const instance = this.slots.find(name)?.current;
      if (instance !== null && instance !== undefined) yield instance;
    }
  }

  private forgetUses(name: string): void {
    const content = this.contents.get(name);
    if (content === undefined) return;
    this.contents.delete(name);
    for (const used of uses(content)) this.users.remove(used, name);
  }
}

function uses(content: UpstreamContent): Set<string> {
  const names = new Set<string>();
  for (const { host } of content.servers) names.add(`name ${host}`);
  if (content.endpoints !== null) names.add(content.endpoints);
  return names;
}
