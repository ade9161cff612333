// Adds up the calls that sidecars last reported. The caller is taken from a sidecar's identity, never from its report.

import { z } from 'zod';
import { callsReport, callsTopic } from '#proxy/common/contract/reports/mesh-calls.ts';
import { serviceOfSidecar } from '#proxy/common/contract/sidecar.ts';
import type { Session } from './session.ts';

export const callsQuestion = 'sidecarCalls';
/** This many fit into a message between replicas. */
export const maxCallPairs = 2_000;

const amount = z.number();
const pair = z.object({
  from: z.string(),
  to: z.string(),
  requests: amount,
  errors: amount,
  failures: amount,
  durationMs: amount,
  /** The highest 99th percentile among all callers and ports, because percentiles cannot be added up. */
  p99Ms: amount.optional(),
  relayed: callsReport.element.shape.relayed,
});
export type CallPair = z.infer<typeof pair>;
export const callPairs = z.array(pair);

export function reportedCalls(sessions: readonly Pick<Session, 'identity' | 'reports'>[]): CallPair[] {
  const all = sessions.flatMap(({ identity, reports }) => {
    const service = serviceOfSidecar(identity.audiences);
    const calls = callsReport.safeParse(reports.get(callsTopic) ?? []).data ?? [];
    return service === null ? [] : calls.map((call) => ({ ...call, from: `${service.namespace}/${service.name}` }));
  });
  // Namespaces take turns, so that one tenant cannot displace the calls of the others.
  return [...Map.groupBy(sumCalls(all), ({ from }) => from.split('/')[0]).values()]
    .flatMap((own) => [...own.entries()])
    .toSorted(([a], [b]) => a - b)
    .slice(0, maxCallPairs)
    .map(([, call]) => call);
}

/** One entry for each caller and callee. Failing calls come first, then the most frequent. */
export function sumCalls(calls: readonly CallPair[]): CallPair[] {
  const sums = new Map<string, CallPair>();
  for (const call of calls) {
    const key = `${call.from} ${call.to} ${call.relayed === 'fromOutside'}`;
    const sum = sums.get(key);
    if (sum !== undefined && call.relayed !== undefined && sum.relayed !== 'cleartext') sum.relayed = call.relayed;
    if (sum !== undefined && call.p99Ms !== undefined) sum.p99Ms = Math.max(sum.p99Ms ?? 0, call.p99Ms);
    if (sum === undefined) sums.set(key, { ...call });
    else for (const field of ['requests', 'errors', 'failures', 'durationMs'] as const) sum[field] += call[field];
  }
  return [...sums.values()].toSorted((a, b) => b.failures - a.failures || b.requests - a.requests);
}
