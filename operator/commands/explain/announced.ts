// With a folder, the instances of a mesh service are not in any file: sidecars announce them to the operator.

import { z } from 'zod';
import { keyOf } from '#operator/resources/object.ts';
import { sliceOf } from '#operator/features/mesh/instances/instances.ts';
import type { ExplainedUpstream } from '#proxy/common/contract/reports/explanation.ts';
import { instanceReport, sidecarEndpointsPrefix } from '#proxy/common/contract/sidecar.ts';
import { debugUrl } from '../call-port.ts';
import { readPage } from '../input/read-debug.ts';
import type { Input } from '../input/read-input.ts';
import type { ListenerAnswer } from '#operator/admin/explain/request.ts';

const instancesPage = z.array(
  z.object({
    service: z.object({ namespace: z.string(), name: z.string() }),
    report: instanceReport,
    status: z.string(),
  }),
);

/** Adds the instances known to the operators at these debug addresses. An operator in a cluster has no such page. */
export async function withAnnounced(input: Input, addresses: readonly string[]): Promise<Input> {
  const pages = await Promise.all(addresses.map((one) => readPage(debugUrl(one), 'instances', { absent: null })));
  const slices = pages
    .flatMap((page) => instancesPage.safeParse(page).data ?? [])
    .map((row) => sliceOf(row, row.status === 'UP'));
  if (slices.length === 0) return input;
  const all = new Map([...input.objects, ...slices].map((object) => [keyOf(object), object]));
  return { ...input, objects: [...all.values()], keys: [...all.keys()] };
}

/** Without an operator to query, an empty mesh pool does not indicate a fault. */
export function awaitingSidecars(answer: ListenerAnswer): ListenerAnswer {
  const { pipeline } = answer;
  if (pipeline === null) return answer;
  const upstreams = pipeline.upstreams.map((pool): ExplainedUpstream => {
    const isUnknown = pool.addresses.length === 0 && pool.endpoints?.startsWith(sidecarEndpointsPrefix) === true;
    return isUnknown ? { ...pool, usable: true, announced: true } : pool;
  });
  return { ...answer, pipeline: { ...pipeline, upstreams } };
}
