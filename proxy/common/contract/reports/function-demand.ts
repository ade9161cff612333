// The fleet topic `functions`: how much each revision is used, for the leader's autoscaler. A proxy that serves a
// function reports every second, and immediately when a request finds no instance. Idle revisions are left out, so that
// their number does not matter. The key `heartbeatKey` is always present and distinguishes an idle proxy from a silent
// one.

import { z } from 'zod';

export const demandIntervalMs = 1000;
/** A revision is reported for this long after its last request, in case reports are lost. */
export const idleReportMs = 10_000;
/** A proxy that has not reported for this long is silent. */
export const silentAfterMs = 4000;
export const heartbeatKey = '';

const amount = z.number().nonnegative();

export const demand = z.object({
  /** Requests in progress or waiting, averaged since the last report. Never less than `waiting`. */
  load: amount,
  /** Requests currently waiting for an instance. */
  waiting: amount,
  /** New requests per second. */
  rps: amount,
  /** Time since the last request ended; 0 during one. For `heartbeatKey`: the age of the oldest report. */
  idleMs: amount,
});
export type Demand = z.infer<typeof demand>;

export const noDemand: Demand = { load: 0, waiting: 0, rps: 0, idleMs: 0 };

export function demandKey(namespace: string, revision: string): string {
  return `${namespace}/${revision}`;
}

export function joinDemand(a: Demand, b: Demand, key: string): Demand {
  return {
    load: a.load + b.load,
    waiting: a.waiting + b.waiting,
    rps: a.rps + b.rps,
    idleMs: (key === heartbeatKey ? Math.max : Math.min)(a.idleMs, b.idleMs),
  };
}

export function rankOfDemand({ load, waiting }: Demand, key: string): number {
  if (key === heartbeatKey) return Number.MAX_SAFE_INTEGER;
  return waiting > 0 ? 1e9 + load : load;
}

/** Only the heartbeat ages: a revision that a silent proxy last reported as busy stays busy. */
export function laterDemand(value: Demand, ms: number, key: string): Demand {
  return key === heartbeatKey ? { ...value, idleMs: Math.round(value.idleMs + ms) } : value;
}
