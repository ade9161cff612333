// The busiest, slowest or most failing endpoints of a route. Their paths can hold names, so a viewer needs the same right
// as for live requests.

import { z } from 'zod';
import { sortNames } from '#operator/admin/traffic/page.ts';
import { readEndpoints } from '#operator/admin/traffic/read-stats.ts';
import { parseEndpointPart } from '#proxy/common/contract/reports/traffic.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import type { EndpointListing } from '../api.ts';
import { coverageOf } from './listing.ts';
import { nodeOf, trafficOf } from './nodes.ts';
import type { ViewContext } from './view-context.ts';

export const endpointsQuery = z.object({
  id: z.string().max(2048),
  sort: z.enum(sortNames).default('requests'),
  window: z.enum(['1m', '5m', '15m']).default('1m'),
});

export async function listEndpoints(
  context: ViewContext,
  { id, sort, window }: z.infer<typeof endpointsQuery>,
): Promise<EndpointListing> {
  const { rights, control } = context;
  const node = nodeOf(context, id);
  if (node?.kind !== 'route') throw new Refusal(404, 'This route does not exist any more.');
  if (!(node.object === null ? rights.allTraffic : rights.traffic(node.object)))
    throw new Refusal(403, 'To see endpoints, you need the permission to get httpservers/traffic in their namespace.');
  const read = await readEndpoints(control.askFleet, { under: [node.id], sort });
  return {
    rows: read.rows.map((row) => ({
      name: parseEndpointPart(row.part).endpoint,
      traffic: trafficOf(row, window),
      codes: row.codes,
    })),
    coverage: coverageOf(read, rights),
  };
}
