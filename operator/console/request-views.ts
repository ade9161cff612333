// The last failures and the live sample. Proxies have redacted them; this file removes what the viewer may not see.

import { z } from 'zod';
import { shownFailures } from '#proxy/contract/seen-requests.ts';
import { readFailures, readSample } from '#operator/why/requests.ts';
import type { Sample, ShownRequest, Silent } from '#operator/why/types.ts';
import type { RequestList, RequestRow } from './api.ts';
import { maySee } from './catalogue.ts';
import { coverageOf } from './listing.ts';
import { Refusal } from './refusal.ts';
import type { ViewContext } from './source.ts';

export const failuresQuery = z.object({ kind: z.enum(['error', 'refusal']).optional() });
export const sampleQuery = z.object({ filter: z.string().default('') });

export async function listFailures(
  context: ViewContext,
  { kind }: z.infer<typeof failuresQuery>,
): Promise<RequestList> {
  requireTraffic(context);
  return listOf(context, await readFailures(context.control, kind === undefined ? {} : { kind }), 0);
}

export async function listSample(context: ViewContext, { filter }: z.infer<typeof sampleQuery>): Promise<RequestList> {
  requireTraffic(context);
  const sample = await sampleFor(context, filter);
  // The counts of other tenants' matches would tell what their requests contain.
  return listOf(context, sample, context.rights.allTraffic ? sample.counts.dropped + sample.counts.skipped : 0);
}

function requireTraffic({ rights }: ViewContext): void {
  if (rights.someTraffic) return;
  throw new Refusal(
    403,
    'To see live requests, you need the permission to get httpservers/traffic in their namespace.',
  );
}

/** A tenant gets a sample of their own namespace, so that busier tenants do not crowd their requests out. */
async function sampleFor({ control, catalogue, rights }: ViewContext, filter: string): Promise<Sample> {
  const own = rights.allTraffic ? [] : catalogue.objects.filter((object) => rights.traffic(object));
  const [namespace, another] = new Set(own.map((object) => object.namespace));
  const scoped = namespace !== undefined && another === undefined ? { scope: { namespace } } : {};
  let sample = await readSample(control, { filter, ...scoped });
  if ('bad' in sample && sample.bad.field === 'scope') sample = await readSample(control, { filter });
  if ('bad' in sample) throw new Refusal(400, `The filter is invalid: ${sample.bad.message}`);
  return sample;
}

async function listOf(
  context: ViewContext,
  { requests, missing }: { readonly requests: readonly ShownRequest[]; readonly missing: readonly Silent[] },
  dropped: number,
): Promise<RequestList> {
  const { rights, control } = context;
  const isShown = ({ objects }: ShownRequest): boolean =>
    objects.length === 0 ? rights.allTraffic : objects.every((object) => rights.traffic(object));
  const rows = requests.filter(isShown).slice(0, shownFailures);
  const { answers } = await control.askFleet('states', null);
  const proxies = answers.filter(({ proxy }) => !missing.some(({ who }) => who === `proxy ${proxy}`)).length;
  return { rows: rows.map((one) => rowOf(context, one)), dropped, coverage: coverageOf({ proxies, missing }, rights) };
}

function rowOf({ rights, catalogue }: ViewContext, request: ShownRequest): RequestRow {
  const { id, time, method, host, status, durationMs, client, traceId, failure } = request;
  const seesPipeline = maySee(rights, { origins: request.pipelineObjects });
  return {
    id,
    time,
    proxy: rights.proxies ? request.proxy : '',
    method,
    host,
    path: request.target,
    status,
    durationMs,
    client,
    headers: request.requestHeaders,
    object: request.objects[0] ?? null,
    pipeline: catalogue.unit(request.pipeline, 'pipeline')?.content.title ?? '',
    server: seesPipeline ? (request.attempts.at(-1)?.endpoint ?? '') : '',
    traceId,
    failure: failure && { layer: failure.layer, code: failure.code, detail: seesPipeline ? failure.detail : '' },
    steps: seesPipeline ? request.steps : [],
    attempts: seesPipeline ? request.attempts : [],
  };
}
