// The topic `calls`: which services a sidecar has called in the last minute. `top` and the console show it.

import { z } from 'zod';
import { latencyOf } from './latency.ts';
import { rateOf } from './traffic-merge.ts';
import { column, type TrafficRow } from './traffic.ts';
import { parseMeshUnit } from '../units/names.ts';

export const callsTopic = 'calls';
export const maxCallees = 64;

/** Tenants control their sidecars. The maximum keeps sums finite. */
const perSecond = z.number().min(0).max(1e12);
/** `to` is `namespace/name`. */
const call = z.object({
  to: z.string().regex(/^[\w./-]{1,127}$/),
  requests: perSecond,
  errors: perSecond,
  failures: perSecond,
  durationMs: perSecond,
  /** Entries for relayed connections lack this field. */
  p99Ms: z.number().min(0).optional(),
  /** For connections whose requests are not counted. `fromOutside` is cleartext to the sidecar's own Pod, whatever `to` says. */
  relayed: z.enum(['encrypted', 'cleartext', 'fromOutside']).optional(),
});
export type Call = z.infer<typeof call>;
export const callsReport = z.array(call).max(maxCallees);

/** Undefined unless the pipeline calls a service of the mesh. */
export function calledService(pipeline: string): string | undefined {
  const called = parseMeshUnit('pipeline', pipeline);
  return called?.side === 'outgoing' ? called.service : undefined;
}

export function callsOf(pipelines: readonly TrafficRow[]): Call[] {
  return pipelines.flatMap(({ unit, rates, latency }) => {
    const to = calledService(unit);
    const of = (name: keyof typeof column): number => rateOf(rates, 'm1', column[name]);
    if (to === undefined || of('requests') === 0) return [];
    return {
      to,
      requests: of('requests'),
      errors: of('errors'),
      failures: of('failures'),
      durationMs: of('durationMs'),
      p99Ms: Number((latencyOf(latency)?.p99 ?? 0).toPrecision(3)),
    };
  });
}
