// While connections, descriptors or memory are short, refuses new calls to the backends that have most calls in progress
// on this thread. A backend that hangs then costs only its own routes. There is no fixed cap, so any number of long polls
// may wait for one backend while there is room. Calls in progress are never cut here.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { pressure, type Resource, resourceNames, type Shortage } from '#proxy/protocols/exchange/pressure.ts';
import { type Swept, unwatchClock, watchClock } from '#proxy/protocols/http/clock.ts';
import type { UpstreamCallbacks } from '../upstream.ts';

export interface CallHolder {
  readonly name: string;
  readonly title: string;
  readonly content: { readonly endpoints: string | null };
  /** Calls in progress, including response bodies and tunnels. */
  readonly active: number;
  /** Whether the holder is in `busyPools`, which saves a lookup for each call. Only this file sets it. */
  isBusy?: boolean;
}

export interface PoolRefusals {
  /** The name of the pool's unit, without its kind. */
  readonly pool: string;
  readonly resource: Resource;
  count: number;
}

/** A backend with fewer calls is never refused. */
const fewCalls = 16;

/** The pools that had a call at the last sweep, or have got one since. */
const busyPools = new Set<CallHolder>();
/** The calls in progress by backend, as of the last sweep. Backends with few calls are left out. */
let callsByBackend = new Map<string, number>();
/** Rebuilt after each sweep: the number of calls from which a backend gives way. */
const thresholds = new Map<Shortage, number>();
/** Since the last report, by the name of the pool. Each error is reused, because its stack trace is expensive. */
const refusals = new Map<string, PoolRefusals & { readonly error: ProxyError }>();

/** Must be called before each new call. Returns the error to fail it with, or null if it may begin. */
export function shedCall(
  pool: CallHolder,
  callbacks: Pick<UpstreamCallbacks, 'client' | 'isNeverShed'>,
): ProxyError | null {
  if (pool.isBusy !== true) {
    pool.isBusy = true;
    busyPools.add(pool);
    watchClock(callCounter);
  }
  if (pressure.memory === null && pressure.other === null && pressure.ports.size === 0) return null;
  const calls = callsByBackend.get(backendOf(pool));
  if (calls === undefined || callbacks.isNeverShed === true) return null;
  const shortages = [pressure.memory, pressure.other, pressure.ports.get(callbacks.client?.localPort ?? 0)];
  const shortage = shortages.find((each) => each && calls >= thresholdOf(each));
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
 * Backends give way from half of the calls of the largest backend, or from an eighth in a critical shortage. None does
 * if those backends together hold too little for refusals to help.
 */
function thresholdOf(shortage: Shortage): number {
  let threshold = thresholds.get(shortage);
  if (threshold === undefined) {
    const all = [...callsByBackend.values()];
    const least = Math.max(...all) / (shortage.isCritical ? 8 : 2);
    const held = all.reduce((sum, calls) => sum + (calls >= least ? calls : 0), 0);
    threshold = held >= shortage.leastCalls ? least : Number.POSITIVE_INFINITY;
    thresholds.set(shortage, threshold);
  }
  return threshold;
}

function refuse({ name, title }: CallHolder, resource: Resource): ProxyError {
  let refused = refusals.get(name);
  if (refused === undefined) {
    const detail = `the proxy is short of ${resourceNames[resource]}, and the backend of ${title} has too many requests in progress`;
    refused = {
      pool: name.slice(name.indexOf('/') + 1),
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
    const sums = new Map<string, number>();
    for (const pool of busyPools) {
      pool.isBusy = pool.active !== 0;
      if (!pool.isBusy) busyPools.delete(pool);
      else sums.set(backendOf(pool), (sums.get(backendOf(pool)) ?? 0) + pool.active);
    }
    callsByBackend = new Map([...sums].filter(([, calls]) => calls >= fewCalls));
    thresholds.clear();
    if (busyPools.size === 0) unwatchClock(callCounter);
  },
};
