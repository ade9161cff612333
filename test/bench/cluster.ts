// The row `cluster`: many objects on a real API server. `npm run bench:cluster -- --only NAME,…` runs parts of it.
// It needs Pod addresses, so it runs in its own network (hack/cluster/pod-network.sh).

import { parseArgs } from 'node:util';
import { clientFor, installCrds, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { change } from './cluster/change.ts';
import { coldStart } from './cluster/cold-start.ts';
import { endpoints } from './cluster/endpoints.ts';
import type { Bench } from './cluster/gateway.ts';
import { Pod } from './cluster/pods.ts';
import { routes } from './cluster/routes.ts';
import { type Figure, report } from './figures.ts';
import { setup } from '#test/support/command.ts';
import { webhook } from './cluster/webhook.ts';
import { World } from './cluster/world.ts';

/** The order matters, because the world only grows. */
const rows: Readonly<Record<string, (bench: Bench) => Promise<Figure[]>>> = {
  routes,
  endpoints,
  change,
  cold: (bench) => coldStart(bench, bench.short ? 2000 : 10_000),
  webhook,
};

const { values } = parseArgs({ options: { short: { type: 'boolean', default: false }, only: { type: 'string' } } });
const wanted = values.only?.split(',') ?? Object.keys(rows);
const unknown = wanted.filter((name) => !Object.hasOwn(rows, name));
if (unknown.length > 0)
  throw new Error(`no such part: ${unknown.join(', ')}; there are ${Object.keys(rows).join(', ')}`);

// As in the image.
process.env['MALLOC_ARENA_MAX'] = '2';
await using run = new AsyncDisposableStack();
run.defer(setup() ?? (() => {}));
const server = run.use(await startApiServer());
const { kubeconfig } = server.access;
await installCrds(kubeconfig);
const world = new World(run.use(await clientFor(kubeconfig)));
run.use(await Pod.start('0.0.0.0'));
const command = process.env['EASEGRESS_TEST_COMMAND'] ?? '';
for (const [name, row] of Object.entries(rows)) {
  if (wanted.includes(name)) report(...(await row({ world, server, kubeconfig, command, short: values.short })));
}
