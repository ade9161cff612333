// The rows of the limits page for the console.

import { consoleLimits as limits } from '#operator/admin/console/limits.ts';
import { maxCallPairs } from '#operator/fleet/publish/sessions/sidecar-calls.ts';
import { maxCallees } from '#proxy/common/contract/reports/mesh-calls.ts';
import { sampleRows } from './sample-limits.ts';

type Row = readonly [what: string, limits: string, setting: string, above: string];

export function consoleRows(size: (bytes: number) => string): Row[] {
  const row = (what: string, counts: readonly number[], above: string): Row => {
    return [what, counts.map((count) => count.toLocaleString('en')).join('; '), 'none', above];
  };
  return [
    row(
      'connections; those without a valid token',
      [limits.connections, limits.unverifiedConnections],
      'refused; the oldest is closed',
    ),
    row('requests in progress; waiting', [limits.runningRequests, limits.waitingRequests], '429'),
    [
      'CPU time for one person',
      `${limits.personCpu.share * 100} % of a core, after a burst of ${limits.personCpu.burstMs / 1000} s`,
      'none',
      '429',
    ],
    row('new tokens that wait for the API server', [limits.waitingTokens], '429'),
    ['body of a request', size(limits.bodyBytes), 'none', '413'],
    row('unused links, and browsers that a link has signed in', [limits.linkSecrets], 'the oldest stops working'),
    row(
      "`resourceNames` in a person's roles, per kind and namespace",
      [limits.resourceNames],
      'further objects are not shown',
    ),
    row(
      'routes; pools; servers of a pool in the graph',
      [limits.graphRoutes, limits.graphPools, limits.graphServersOfPool],
      'the rest is not drawn; failing routes and servers come first',
    ),
    row(
      'edges of the mesh that a sidecar reports; that an operator passes on; in the graph',
      [maxCallees, maxCallPairs, limits.graphCalls],
      'the rest is not drawn; failing calls come first',
    ),
    ...sampleRows,
    row('different filters of those who see the requests of the same namespaces', [limits.tenantFilters], '429'),
  ];
}
