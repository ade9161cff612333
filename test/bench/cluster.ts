// `npm run bench:cluster`: how the gateway performs in a cluster of many objects, on a real API server, with operator
// and proxies as processes of the bundle. `--check` checks the results and sets the exit code; `--short` is smaller and
// quicker; `--only NAME,…` runs some of the rows; `--bundle FOLDER` uses an existing bundle; `--write` puts the results
// into the README; `--keep` keeps the logs.
//
// It needs Pod addresses, so it runs in its own network (hack/cluster/pod-network.sh).

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { clientFor, installCrds, startApiServer } from '#test/support/kubernetes/api-server.ts';
import { saveBenchResults, measuredOn } from '#test/support/bench-results.ts';
import { annotations } from './cluster/annotations.ts';
import { away } from './cluster/away.ts';
import { change } from './cluster/change.ts';
import { coldStart } from './cluster/cold-start.ts';
import { endpoints } from './cluster/endpoints.ts';
import { fanOut } from './cluster/fan-out.ts';
import type { Bench } from './cluster/gateway.ts';
import { leader } from './cluster/leader.ts';
import { Pod } from './cluster/pods.ts';
import { routes } from './cluster/routes.ts';
import { writes } from './cluster/writes.ts';
import { lines, markdown, type Outcome } from './cluster/verdict.ts';
import { webhook } from './cluster/webhook.ts';
import { World } from './cluster/world.ts';

const root = path.join(import.meta.dirname, '..', '..');

/** The order matters, because the world only grows. */
const rows: Readonly<Record<string, (bench: Bench) => Promise<Outcome>>> = {
  routes,
  small: (bench) => coldStart(bench, 1000),
  endpoints,
  fan: fanOut,
  leader,
  away,
  annotations,
  change,
  cold: (bench) => coldStart(bench, bench.short ? 2000 : 10_000),
  webhook,
  writes,
};

/**
 * A short run takes few samples of these rows, and one hiccup of the machine can spoil them. A row that misses is run
 * again, because a real slowdown shows twice.
 */
const timed: ReadonlySet<string> = new Set(['small', 'endpoints', 'fan', 'annotations', 'change', 'cold', 'webhook']);

const { values } = parseArgs({
  options: {
    check: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
    only: { type: 'string' },
    write: { type: 'boolean', default: false },
    bundle: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});

// The same setting as in the image.
process.env['MALLOC_ARENA_MAX'] = '2';

process.exitCode = await main();

async function main(): Promise<number> {
  const wanted = values.only?.split(',') ?? Object.keys(rows);
  const strangers = wanted.filter((name) => !Object.hasOwn(rows, name));
  if (strangers.length > 0) {
    console.log(`no such row: ${strangers.join(', ')}; there are ${Object.keys(rows).join(', ')}`);
    return 1;
  }
  const dir = mkdtempSync(path.join(tmpdir(), 'bench-cluster-'));
  try {
    return await runRows(dir, wanted);
  } finally {
    if (values.keep) console.log(`logs are in ${dir}`);
    else rmSync(dir, { recursive: true, force: true });
  }
}

async function runRows(dir: string, wanted: readonly string[]): Promise<number> {
  const command = path.join(values.bundle ?? bundle(dir), 'easegress.js');
  await using server = await startApiServer();
  const { kubeconfig, auditLog } = server.access;
  await installCrds(kubeconfig);
  using client = await clientFor(kubeconfig);
  await using _pods = await Pod.start('0.0.0.0');
  const bench: Bench = { world: new World(client), server, kubeconfig, auditLog, command, short: values.short };
  const outcomes: [string, Outcome][] = [];
  let isBroken = false;
  for (const [name, row] of Object.entries(rows)) {
    if (!wanted.includes(name)) continue;
    console.log(`row ${name}`);
    const run = (): Promise<Outcome> =>
      row(bench).catch((error: unknown) => {
        isBroken = true;
        return broken(name, error);
      });
    let outcome = await run();
    if (values.short && values.check && timed.has(name) && outcome.verdicts.some(({ passed }) => !passed)) {
      console.log(`${lines(name, outcome)}\nrow ${name} once more`);
      outcome = await run();
    }
    outcomes.push([name, outcome]);
    console.log(lines(name, outcome));
  }
  if (values.write) saveBenchResults('cluster', `${preface()}\n\n${markdown(outcomes)}`);
  const missed = outcomes.flatMap(([, { verdicts }]) => verdicts).filter(({ passed }) => !passed);
  console.log(missed.length === 0 ? 'all bars are reached' : `${missed.length} bars are missed`);
  return isBroken || (values.check && missed.length > 0) ? 1 : 0;
}

/** A row that cannot be run counts as a missed bar. */
function broken(name: string, error: unknown): Outcome {
  console.log(error);
  const value = error instanceof Error ? error.message : String(error);
  return { verdicts: [{ what: `row ${name}`, bar: 'runs', value, passed: false }], measurements: [] };
}

/**
 * Builds the bundle that users run. It gets its own folder, because rebuilding a bundle breaks the processes that run
 * it.
 */
function bundle(dir: string): string {
  const folder = path.join(dir, 'dist');
  execFileSync(process.execPath, [path.join(root, 'hack/build/bundle.ts'), folder], { cwd: root, stdio: 'inherit' });
  writeFileSync(path.join(folder, 'package.json'), '{ "type": "module" }');
  return folder;
}

function preface(): string {
  return `${measuredOn()}; load average at the end ${loadavg()[1]?.toFixed(1) ?? ''}.`;
}
