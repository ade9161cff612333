// Reports to the operator which services this sidecar calls. An idle sidecar sends nothing.

import { type Call, callsOf, callsTopic, maxCallees } from '#proxy/common/contract/reports/mesh-calls.ts';
import { trafficOf, type TrafficThreads } from '#proxy/runtime/main/fleet/traffic.ts';
import type { FleetMember } from '#proxy/runtime/sources/source.ts';

const intervalMs = 10_000;

/** `relayed` returns the connections that were relayed as TCP, which the statistics of pipelines lack. */
export function reportCalls(threads: TrafficThreads, fleet: FleetMember, relayed = (): Call[] => []): Disposable {
  let hadCalls = false;
  const report = async (): Promise<void> => {
    const calls = callsOf((await trafficOf(threads, { kinds: ['pipeline'], sort: 'failures', limit: maxCallees })).rows)
      .concat(relayed())
      .slice(0, maxCallees);
    // The operator keeps the last report, so an empty one must follow the last call.
    if (hadCalls || calls.length > 0) fleet.report?.(callsTopic, calls);
    hadCalls = calls.length > 0;
  };
  return setInterval(() => void report(), intervalMs).unref();
}
