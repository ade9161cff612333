// The row `cluster`: many objects on a real API server. `npm run bench:cluster -- --only NAME,…` runs parts of it.
// It needs Pod addresses, so it runs in its own network (hack/cluster/pod-network.sh).

import { parseArgs } from 'node:util';
import { change } from './cluster/change.ts';
import { coldStart } from './cluster/cold-start.ts';
import { endpoints } from './cluster/endpoints.ts';
import { type Bench, startBench } from './cluster/gateway.ts';
import { routes } from './cluster/routes.ts';
import { type Figure, report } from './figures.ts';
import { webhook } from './cluster/webhook.ts';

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

await using run = new AsyncDisposableStack();
const bench = await startBench(run, values.short);
for (const [name, row] of Object.entries(rows)) {
  if (wanted.includes(name)) report(...(await row(bench)));
}
