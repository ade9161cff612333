// While connections, descriptors or memory are short, refuses new calls to the backends that have most calls in progress
// on this thread. A backend that hangs then costs only its own routes. There is no fixed cap, so any number of long polls
// may wait for one backend while there is room. Calls in progress are never cut here.
//
// A refusal must free what is short. A short request to a healthy backend holds nothing for long, so established tunnels
// and streams only count against new tunnels, until the shortage is critical.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { pressure, type Resource, resourceNames, type Shortage } from '#proxy/protocols/exchange/pressure.ts';
import { type Swept, unwatchClock, watchClock } from '#proxy/protocols/http/clock.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import type { UpstreamCallbacks } from '../upstream.ts';

export interface CallHolder {
  readonly name: string;
  readonly title: string;
  readonly content: { readonly endpoints: string | null };
  /** Calls in progress, including response bodies and tunnels. */
  readonly active: number;
  /** The calls among `active` that have the head of their response. Absent if all calls are tunnels. */
  readonly established?: number;
  /** Whether the holder is in `busyPools`, which saves a lookup for each call. Only this file sets it. */
  isBusy?: boolean;
}

export interface PoolRefusals {
  /** The name of the pool's unit, without its kind. */
  readonly pool: string;
  readonly resource: Resource;
  count: number;
}

/** A backend with fewer calls is only refused in a critical shortage, or if all calls together hold a fifth of the memory. */
const fewCalls = 16;

/** Counts calls by backend, as of one sweep. */
class CallCounts {
  private readonly byBackend = new Map<string, number>();
  /** The number of calls from which a backend is refused. */
  private readonly thresholds = new Map<Shortage, number>();

  add(pool: CallHolder, calls: number): void {
    this.byBackend.set(backendOf(pool), this.of(pool) + calls);
  }

  isRefused(pool: CallHolder, shortage: Shortage): boolean {
    const threshold = this.thresholds.getOrInsertComputed(shortage, () =>
      thresholdOf([...this.byBackend.values()], shortage),
    );
    return this.of(pool) >= threshold;
  }

  private of(pool: CallHolder): number {
    return this.byBackend.get(backendOf(pool)) ?? 0;
  }
}

let [allCalls, unansweredCalls] = [new CallCounts(), new CallCounts()];
/** The pools that had a call at the last sweep, or have got one since. */
const busyPools = new Set<CallHolder>();
/** Since the last report, by the name of the pool. Each error is reused, because its stack trace is expensive. */
const refusals = new Map<string, PoolRefusals & { readonly error: ProxyError }>();

/** Must be called before each new call. Returns the error to fail it with, or null if it may begin. */
export function shedCall(
  pool: CallHolder,
  callbacks: Pick<UpstreamCallbacks, 'client' | 'isNeverShed'>,
  isTunnel: boolean,
): ProxyError | null {
  if (pool.isBusy !== true) {
    pool.isBusy = true;
    busyPools.add(pool);
    watchClock(callCounter);
  }
  if (pressure.memory === null && pressure.other === null && pressure.ports.size === 0) return null;
  if (callbacks.isNeverShed === true) return null;
  const shortages = [pressure.memory, pressure.other, pressure.ports.get(callbacks.client?.localPort ?? 0)];
  const shortage = shortages.find(
    (each) => each && (isTunnel || each.isCritical ? allCalls : unansweredCalls).isRefused(pool, each),
  );
  return shortage ? refuse(pool, shortage.resource) : null;
}

/** Returns the refusals since the last call. */
export function takePoolRefusals(): PoolRefusals[] {
  const taken = Array.from(refusals.values(), ({ pool, resource, count }) => ({ pool, resource, count }));
  refusals.clear();
  return taken;
}

/** All routes to one Service count together, because they hang together. */
function backendOf({ content, name }: CallHolder): string {
  return content.endpoints ?? name;
}

/**
 * The number of calls from which a backend is refused. That is half of the calls of the busiest backend. Nothing is refused
 * if those backends together have fewer than `leastCalls`, because refusing them would free too little. A critical shortage
 * only spares the smallest backends, up to `leastCalls` calls in all.
 */
function thresholdOf(counts: number[], { resource, isCritical, leastCalls }: Shortage): number {
  counts.sort((a, b) => a - b);
  const half = (counts.at(-1) ?? 0) / 2;
  // Heaps go on growing after the first refusal, so many small backends must be refused before memory is critically short.
  const fillMemory = resource === 'memory' && counts.reduce((sum, calls) => sum + calls, 0) >= 4 * leastCalls;
  const least = isCritical ? 0 : Math.max(fillMemory ? 0 : fewCalls, half);
  let held = 0;
  for (const calls of counts) {
    if (calls >= least) held += calls;
    if (held >= leastCalls) return isCritical ? Math.min(calls, half) : least;
  }
  return Number.POSITIVE_INFINITY;
}

function refuse({ name, title }: CallHolder, resource: Resource): ProxyError {
  let refused = refusals.get(name);
  if (refused === undefined) {
    const detail = `the proxy is short of ${resourceNames[resource]}, and the backend of ${title} has too many requests in progress`;
    refused = {
      pool: keyOfUnit(name),
      resource,
      count: 0,
      error: new ProxyError('Overloaded', detail),
    };
    refusals.set(name, refused);
  }
  refused.count++;
  return refused.error;
}

/** Sums up the calls by backend four times a second, while any pool has calls. */
const callCounter: Swept = {
  sweep() {
    [allCalls, unansweredCalls] = [new CallCounts(), new CallCounts()];
    for (const pool of busyPools) {
      pool.isBusy = pool.active !== 0;
      if (!pool.isBusy) busyPools.delete(pool);
      allCalls.add(pool, pool.active);
      unansweredCalls.add(pool, pool.active - (pool.established ?? pool.active));
    }
    if (busyPools.size === 0) unwatchClock(callCounter);
  },
};
