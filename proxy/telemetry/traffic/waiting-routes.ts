// Reports the routes whose requests get no response. Statistics count a request when it ends, so they would show a route
// whose requests all hang as healthy or idle. Waiting is no fault in itself, because long polls wait too.

import { type UnitState, waitingKind, waitingSubject } from '#proxy/common/contract/reports/live-state.ts';
import type { OpenRequest } from '#proxy/telemetry/metrics/open-requests.ts';

const minWaitMs = 5_000;

/** `now` is a value of `performance.now()`. */
export function waitingRoutes(requests: Iterable<OpenRequest>, now: number): Iterable<UnitState> {
  const states = new Map<object, UnitState>();
  for (const { rule, path, answered, exchange } of requests) {
    if (answered || path === null || now - exchange.startedAt < minWaitMs || states.has(path)) continue;
    states.set(path, {
      unit: path.place?.rule ?? rule,
      kind: waitingKind,
      subject: waitingSubject(path.place?.pathIndex ?? path.index, path.exact, path.prefix),
      state: 'waiting',
      degraded: false,
      reason: `no response has begun after ${minWaitMs / 1000} s`,
    });
  }
  return states.values();
}
