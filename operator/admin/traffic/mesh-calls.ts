// The calls between the services of the mesh in the last minute, for `top` and the console.

import { type AskFleet, readAnswers } from '#operator/fleet/publish/ask-fleet.ts';
import {
  type CallPair,
  callPairs,
  callsQuestion,
  maxCallPairs,
  sumCalls,
} from '#operator/fleet/publish/sessions/sidecar-calls.ts';
import { calledService, callsOf } from '#proxy/common/contract/reports/mesh-calls.ts';
import { maxNames } from '#proxy/common/contract/reports/traffic.ts';
import type { MeshServices } from './mesh.ts';
import type { MeshCall } from './page.ts';
import { readStats } from './read-stats.ts';

/**
 * Returns one entry for each pair of caller and called service, with failing pairs first. A caller is one of `services`,
 * `outside` for clients without a sidecar, or `gateway`. The gateway's calls come from the statistics of `pipelines`.
 */
export async function readCalls(
  askFleet: AskFleet,
  { services, namesOfPods }: Pick<MeshServices, 'services' | 'namesOfPods'>,
  pipelines: Iterable<string>,
): Promise<{ readonly calls: MeshCall[]; readonly isPartial: boolean }> {
  const names = [...pipelines].filter((name) => calledService(name) !== undefined).slice(0, maxNames);
  const [gateway, reported] = await Promise.all([readStats(askFleet, { names }), askFleet(callsQuestion, null)]);
  const { answers, missing } = readAnswers(reported, callPairs);
  const byName = new Map(services.map((service) => [service.name, service]));
  const ofSidecars = answers
    .flatMap(({ value }) => value)
    .flatMap((call) => {
      const own = namesOfPods.get(call.from)?.[0] ?? call.from;
      if (!byName.has(own)) return [];
      return call.relayed === 'fromOutside' ? { ...call, from: 'outside', to: own } : { ...call, from: own };
    });
  const ofGateway = callsOf(gateway.rows.map(({ row }) => row)).map((call) => ({ ...call, from: 'gateway' }));
  const calls = sumCalls([...ofGateway, ...ofSidecars])
    .filter(({ to, requests, relayed }) => (requests > 0 || relayed !== undefined) && byName.has(to))
    .map((call) => meshCallOf(call, byName.get(call.to)?.encrypted === 'all'));
  const isCut = answers.some(({ value }) => value.length >= maxCallPairs);
  return { calls, isPartial: isCut || gateway.isPartial || missing.length + gateway.missing.length > 0 };
}

function meshCallOf(call: CallPair, isEncrypted: boolean): MeshCall {
  const { from, to, requests, errors, failures, durationMs, p99Ms = null, relayed = 'encrypted' } = call;
  const isCleartext = relayed !== 'encrypted' || (requests > 0 && !isEncrypted);
  return {
    from,
    to,
    isCleartext,
    requests,
    errors,
    failures,
    meanMs: requests === 0 ? null : durationMs / requests,
    p99Ms,
  };
}
