// `npm run bench`: measures every row and prints one table. README.md has the method and the flags.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { type Figure, isRegression, type Settings, tableLine } from './figures.ts';
import { type Result, rowsByPart, writePage } from './page.ts';

const { values: flags } = parseArgs({
  options: {
    check: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    only: { type: 'string' },
    peers: { type: 'string' },
    bundle: { type: 'string' },
  },
});

const root = path.join(import.meta.dirname, '../..');
const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
const commit = git('rev-parse', '--short=8', 'HEAD');
const writable = ['--write', ...Object.values(rowsByPart).map((part) => `--write --only ${part.join()}`)];
if (flags.write && (!writable.includes(process.argv.slice(2).join(' ')) || git('status', '--porcelain') !== '')) {
  throw new Error(`each table holds one run of a clean commit, so commit and use \`${writable.join('` or `')}\``);
}

using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'bench-'));
const bundle = path.resolve(flags.bundle ?? path.join(scratch.path, 'bundle'));
if (flags.bundle === undefined) execFileSync(process.execPath, [path.join(root, 'hack/build/bundle.ts'), bundle]);
// As in the image. The rows read the command when they are loaded.
process.env['MALLOC_ARENA_MAX'] = '2';
process.env['EASEGRESS_TEST_COMMAND'] = path.join(bundle, 'easegress.js');

const { short } = flags;
const settings: Omit<Settings, 'dir'> = {
  short,
  rounds: Number(flags.rounds ?? 3),
  seconds: Number(flags.seconds ?? (short ? 1 : 2)),
};
const { comparedRows, plainCost } = await import('./compare/compare.ts');
const { versions } = await import('./compare/versions.ts');

const overloadRows = () => import('./overload/overload.ts');
const patientRows = () => import('./overload/patient-clients.ts');
const podNetwork = path.join(root, 'hack/cluster/pod-network.sh');
const peersFlag = flags.peers === undefined ? [] : [`--peers=${flags.peers}`];
const gatewayApiRows = ['listener-sets', 'attached-routes', 'route-changes', 'failing-pod', 'policy-edit'];

const rows: Readonly<Record<string, (settings: Settings) => Promise<readonly Figure[]>>> = {
  mixed: () => program(['mixed/mixed.ts', ...peersFlag], podNetwork, 'taskset', '-c', '0'),
  ...comparedRows(flags.peers?.split(',')),
  'first-seconds': async (own) => (await import('./compare/first-seconds.ts')).measureFirstSeconds(own),
  overload: async (own) => (await overloadRows()).measureOverload(own, flags.peers?.split(',')),
  'hanging-backend': async (own) => (await overloadRows()).measureHangingBackend(own, flags.peers?.split(',')),
  'below-capacity': async (own) => (await overloadRows()).measureBelowCapacity(own),
  'closed-loop': async (own) => (await patientRows()).measureClosedLoop(own),
  burst: async (own) => (await patientRows()).measureBurst(own),
  'expensive-host': async (own) => (await patientRows()).measureExpensiveHost(own),
  instructions: async (own) => (await import('./instructions/instructions.ts')).measureInstructions(own),
  memory: async (own) => (await import('./compare/memory.ts')).measureMemory(own),
  distance: () => program('distance.ts', podNetwork),
  connections: async (own) => (await import('./idle-memory.ts')).measureConnections(own),
  sidecars: async (own) => (await import('./sidecars.ts')).measureSidecars(own),
  aggregation: async (own) => (await import('./aggregation.ts')).measureAggregation(own),
  'large-bodies': async (own) => (await import('./large-bodies.ts')).measureLargeBodies(own),
  'grpc-json': async (own) => (await import('./grpc-json.ts')).measureGrpcJson(own),
  'waiting-room': async (own) => (await import('./waiting-room.ts')).measureWaitingRoom(own),
  'proxy-wasm': async (own) => (await import('./proxy-wasm.ts')).measureProxyWasm(own),
  streams: async (own) => (await import('./streams.ts')).measureStreams(own),
  ai: async (own) => (await import('./ai.ts')).measureAi(own),
  waf: async (own) => (await import('./waf.ts')).measureWaf(own),
  http3: () => program('http3.ts'),
  mqtt: () => program('mqtt.ts'),
  'mqtt-sqlite': () => program('mqtt-sqlite.ts'),
  filters: async (own) => (await import('./in-process/filters.ts')).measureFilters(await plainCost(own)),
  observer: async (own) => (await import('./in-process/observer.ts')).measureObserver(own.dir, await plainCost(own)),
  endpoints: async (own) => (await import('./in-process/endpoints.ts')).measureEndpoints(await plainCost(own)),
  tracing: async (own) => (await import('./in-process/tracing.ts')).measureTracing(await plainCost(own)),
  lookup: async (own) => (await import('./in-process/lookup.ts')).lookupFigures(await plainCost(own)),
  api: async (own) => (await import('./in-process/api.ts')).measureApiFilters(await plainCost(own)),
  consumers: async () => (await import('./consumers.ts')).measureConsumers(),
  functions: async (own) => (await import('./functions.ts')).measureFunctions(own),
  scrape: async (own) => (await import('./scrape.ts')).measureScrape(own),
  'dying-server': () => program('dying-server.ts'),
  incidents: () => program('incidents/incidents.ts', podNetwork),
  'shared-limits': () => program('shared-limits.ts'),
  propagation: async (own) => (await import('./propagation/propagation.ts')).measurePropagation(own),
  acme: async (own) => (await import('./acme.ts')).measureAcme(own),
  registries: async (own) => (await import('./registries.ts')).measureRegistries(own.dir),
  'many-sidecars': async (own) => (await import('./many-sidecars.ts')).measureManySidecars(own.dir),
  interception: () =>
    program('interception.ts', 'env', 'EASEGRESS_IPV6=1', path.join(root, 'hack/cluster/namespaces.sh')),
  scale: async (own) => (await import('./scale.ts')).measureScale(own),
  cluster: () => program('cluster.ts', podNetwork),
  ...Object.fromEntries(gatewayApiRows.map((row) => [row, () => program(['gateway-api.ts', row], podNetwork)])),
};

const wanted = flags.only?.split(',') ?? Object.keys(rows);
const unknown = wanted.filter((name) => !Object.hasOwn(rows, name));
if (unknown.length > 0)
  throw new Error(`no such row: ${unknown.join(', ')}; there are ${Object.keys(rows).join(', ')}`);

// Read before the first row, so that a failure here cannot cost the results.
const machine = `${cpus().length} cores of ${cpus()[0]?.model.trim()}, Node ${process.versions.node}`;
const run = `${new Date().toISOString().slice(0, 10)}, commit ${commit}, ${machine}; ${versions().join(', ')}.`;

const results: Result[] = [];
for (const [name, measure] of Object.entries(rows).filter(([row]) => wanted.includes(row))) {
  const began = performance.now();
  using folder = mkdtempDisposableSync(path.join(scratch.path, 'row-'));
  // A row that fails does not end the run, and cannot pass for a result.
  const figures = await measure({ ...settings, dir: folder.path }).catch((error: unknown): Figure[] => {
    console.error(error);
    process.exitCode = 1;
    return [{ what: 'could not be measured', value: '', passed: false }];
  });
  if (flags.check && figures.some(({ passed }) => passed === false)) process.exitCode = 1;
  for (const figure of figures) {
    results.push({ ...figure, row: name });
    console.log(tableLine(name, figure));
    if (figure.headline !== undefined) console.error(JSON.stringify(figure.headline));
  }
  console.error(`${name} took ${Math.round((performance.now() - began) / 1000)} s`);
}

if (flags.write) {
  writePage(run, results);
  // The page does not show whether the comparisons with the last release have passed.
  const misses = results.filter(({ passed }) => passed === false);
  console.error([`${misses.length} figures missed:`, ...misses.map((miss) => tableLine(miss.row, miss))].join('\n'));
}

for (const regression of results.filter(isRegression)) {
  console.error(`regression: ${tableLine(regression.row, regression)}`);
  process.exitCode = 1;
}

/**
 * Runs a row as a separate program, for rows that pin their process to a core or need a network namespace. `command` is
 * the program's file, or the file and its arguments.
 */
async function program(command: string | string[], wrapper = 'env', ...wrapperArgs: string[]): Promise<Figure[]> {
  const [file = '', ...own] = [command, short ? ['--short'] : []].flat();
  const args = [...wrapperArgs, process.execPath, path.join(import.meta.dirname, file), ...own];
  const child = spawn(wrapper, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  if (code !== 0) throw new Error(`${file} ended with ${code}:\n${output}`);
  return output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}
