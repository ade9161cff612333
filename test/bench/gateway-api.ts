// The benchmarks of the Gateway API. Three rows repeat scenarios of howardjohn/gateway-api-bench, a public comparison of
// implementations, and two rows measure BackendPolicies. `node gateway-api.ts ROW` measures one row on a new API server.
// The rows need Pod addresses, so this program runs in a network namespace (hack/cluster/pod-network.sh).

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startBench } from './cluster/gateway.ts';
import { type Figure, report } from './figures.ts';
import { attachedRoutes } from './gateway-api/attached-routes.ts';
import { failingPod, policyEdit } from './gateway-api/backend-policy.ts';
import { listenerSets } from './gateway-api/listener-sets.ts';
import { routeChanges } from './gateway-api/route-changes.ts';
import { Site } from './gateway-api/site.ts';

const rows: Readonly<Record<string, (site: Site) => Promise<Figure[]>>> = {
  'listener-sets': listenerSets,
  'attached-routes': attachedRoutes,
  'route-changes': routeChanges,
  'failing-pod': failingPod,
  'policy-edit': policyEdit,
};

const { values, positionals } = parseArgs({
  options: { short: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const [name = ''] = positionals;
const measure = Object.hasOwn(rows, name) ? rows[name] : undefined;
if (measure === undefined) throw new Error(`no such row: ${name}; there are ${Object.keys(rows).join(', ')}`);

await using run = new AsyncDisposableStack();
const site = run.use(await Site.create(await startBench(run, values.short)));
try {
  report(...(await measure(site)));
} catch (error) {
  // Disposing the site deletes the logs of operator and proxy, so print their last lines now.
  for (const log of globSync(join(site.gateway.cluster.dir, '*.log')))
    console.error(log, readFileSync(log, 'utf8').slice(-3000));
  throw error;
}
