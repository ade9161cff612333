// `npm run bench`: our gateway beside nginx, haproxy, Caddy, Envoy and npm http-proxy, in interleaved rounds of one run.
// Wrong responses fail the run, and with `--check` missed targets do too;
// `--short` is the quick form of `.ci/run --all`; `--only NAME,…` runs some of the
// rows (those of rows.ts, and those of `further` below); `--write` puts the tables into the README.
// `bench propagation` is in propagation.ts.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { saveBenchResults } from '#test/support/bench-results.ts';
import { checkBars, looseFactor, peersOfShortRun, type Measured } from './compare/bars.ts';
import { makeCertificates } from './compare/certificates.ts';
import { runRow, type RowResult } from './compare/contest.ts';
import { measureAggregation } from './aggregation.ts';
import { measureFilterMemory } from './in-process/filter-memory.ts';
import { measureFilters } from './in-process/filters.ts';
import { measureFunctions } from './functions.ts';
import { idleKinds, idleMemory, type IdleMemory } from './idle-memory.ts';
import { measureKafka } from './kafka.ts';
import { measureLookups } from './in-process/lookup.ts';
import { measureManySidecars } from './many-sidecars.ts';
import { measureMemory } from './compare/memory.ts';
import { measureObserver } from './in-process/observer.ts';
import { startOrigin, type Origin } from './compare/origin.ts';
import type { Peer } from './peers/peer.ts';
import { measureRegistries } from './registries.ts';
import { measureRest } from './compare/rest.ts';
import { rows, type Row } from './compare/rows.ts';
import { measureScrape } from './scrape.ts';
import { measureSidecars } from './sidecars.ts';
import { renderSections, verdictLines } from './compare/table.ts';
import { versionsOf } from './compare/versions.ts';
import { measureTracing } from './in-process/tracing.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    check: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    only: { type: 'string' },
    peers: { type: 'string' },
    write: { type: 'boolean', default: false },
  },
});

const { short } = values;
const rounds = Number(values.rounds ?? (short ? 3 : 5));
const seconds = Number(values.seconds ?? (short ? 1 : 3));
/** Rows that have their own table in the README, and check their own results. */
const ownTables: Readonly<Record<string, (dir: string) => Promise<{ text: string; passed: boolean }>>> = {
  functions: (dir) => measureFunctions(dir, rounds, seconds),
  observer: (dir) => measureObserver(dir, short ? looseFactor : 1),
  sidecars: (dir) => measureSidecars(dir, { rounds, seconds, factor: short ? looseFactor : 1 }),
  'many-sidecars': (dir) => measureManySidecars(dir, short ? looseFactor : 1),
  tracing: () => measureTracing(short ? looseFactor : 1),
  // The browser's library is large, so only this row loads it.
  console: async () => (await import('./console.ts')).measureConsole(short ? looseFactor : 1),
  registries: (dir) => measureRegistries(dir, short ? looseFactor : 1),
  scrape: (dir) => measureScrape(dir, short ? 1 : rounds, short ? looseFactor : 1),
};
const further = ['idle', 'rest', 'memory', 'lookup', 'kafka', 'filters', ...Object.keys(ownTables)];

if (positionals[0] === 'propagation') {
  const { runPropagation } = await import('./propagation/propagation.ts');
  process.exitCode = await runPropagation({ short, check: values.check, write: values.write });
} else {
  process.exitCode = await main();
}

async function main(): Promise<number> {
  const strangers = (values.only?.split(',') ?? []).filter((name) => !isRow(name));
  if (strangers.length > 0) {
    console.log(
      `no such row: ${strangers.join(', ')}; there are ${[...rows.map(({ name }) => name), ...further].join(', ')}`,
    );
    return 1;
  }
  const dir = mkdtempSync(path.join(tmpdir(), 'bench-'));
  try {
    const tablesPass = await measureOwnTables(dir);
    if (values.only?.split(',').every((name) => name in ownTables) === true) return values.check && !tablesPass ? 1 : 0;
    await using origin = await startOrigin(dir);
    const results = await contests(dir, origin, wanted);
    if (short && values.check) await measureAgain(results, dir, origin);
    const upstreamPort = origin.port;
    const measured: Measured = {
      results,
      idle: wanted('idle') ? await idleConnections() : [],
      rest: wanted('rest') ? await afterRest(dir, upstreamPort) : null,
      lookups: wanted('lookup') ? measureLookups() : [],
      filters: wanted('filters') ? await measureFilters() : [],
      kafka: wanted('kafka') ? await measureKafka(dir, rounds) : [],
      filterMemory: wanted('filters') ? await measureFilterMemory() : null,
      ...(wanted('filters') ? { aggregation: await measureAggregation() } : {}),
    };
    const [base] = rows;
    const memory =
      wanted('memory') && !short && base !== undefined
        ? await measureMemory({ dir, upstreamPort, peers: peersOf(base) })
        : [];
    const verdicts = checkBars(measured, { loose: short });
    const versions = versionsOf([...new Set(results.flatMap((result) => [...result.rounds.keys()]))]);
    for (const [section, text] of renderSections({ ...measured, memory, verdicts, rounds, seconds, versions })) {
      console.log(`\n${text}`);
      if (values.write) saveBenchResults(section, text);
    }
    console.log(`\n${verdictLines(verdicts, { loose: short })}`);
    const faults = results.flatMap((result) => result.faults);
    for (const fault of faults) console.log(`FAULT ${fault}`);
    const isMissed = !tablesPass || verdicts.some(({ passed }) => !passed);
    return faults.length > 0 || (values.check && isMissed) ? 1 : 0;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** One-second rounds are easily disturbed by other work on the machine, so a row that misses is measured once more. */
async function measureAgain(results: RowResult[], dir: string, origin: Origin): Promise<void> {
  const missed = (result: RowResult): boolean =>
    result.faults.length > 0 ||
    checkBars(
      { results: [result], idle: [], rest: null, lookups: [], filters: [], filterMemory: null },
      { loose: true },
    ).some(({ passed }) => !passed);
  const names = results.filter(missed).map(({ row }) => row.name);
  if (names.length === 0) return;
  console.log(`measured once more: ${names.join(', ')}`);
  for (const again of await contests(dir, origin, (name) => names.includes(name))) {
    results[results.findIndex(({ row }) => row.name === again.row.name)] = again;
  }
}

async function contests(dir: string, origin: Origin, chosen: (name: string) => boolean): Promise<RowResult[]> {
  const certificates = makeCertificates(dir);
  const results: RowResult[] = [];
  for (const row of rows.filter(({ name }) => chosen(name))) {
    // The short run skips rows that it does not check.
    const peers = peersOf(row);
    if (peers.length === 0) continue;
    console.log(`row ${row.name}: ${row.title}`);
    try {
      results.push(await runRow(row, { dir, origin, certificates, rounds, seconds, peers }));
    } catch (error) {
      results.push(unmeasured(row, peers, error));
    }
  }
  return results;
}

/** A gateway that does not start or respond fails its row, not the run. The bars of that row count as missed. */
function unmeasured(row: Row, peers: readonly Peer[], error: unknown): RowResult {
  const fault = `${row.name}: ${error instanceof Error ? error.message : String(error)}`;
  return { row, rounds: new Map(peers.map(({ name }) => [name, []])), memoryAfter: new Map(), faults: [fault] };
}

async function measureOwnTables(dir: string): Promise<boolean> {
  let allPassed = true;
  for (const [name, measure] of Object.entries(ownTables)) {
    if (!wanted(name)) continue;
    console.log(`row ${name}`);
    const { text, passed } = await measure(dir);
    console.log(`\n${text}\n\n${name}: ${passed ? 'PASS' : 'FAIL'}\n`);
    if (values.write) saveBenchResults(name, text);
    allPassed &&= passed;
  }
  return allPassed;
}

async function idleConnections(): Promise<IdleMemory[]> {
  const stats: IdleMemory[] = [];
  for (const kind of idleKinds) {
    console.log(`row idle: ${kind} connections`);
    stats.push(await idleMemory(kind, short && kind !== 'plain' ? 4000 : 10_000));
  }
  return stats;
}

function afterRest(dir: string, upstreamPort: number): ReturnType<typeof measureRest> {
  console.log('row rest: load, then rest');
  return measureRest({ dir, upstreamPort, loadSeconds: short ? 8 : 60, restSeconds: short ? 8 : 60 });
}

function isRow(name: string): boolean {
  return further.includes(name) || rows.some((row) => row.name === name);
}

function wanted(name: string): boolean {
  if ((name === 'file' || name === 'kafka') && wanted('filters')) return true;
  return values.only === undefined || values.only.split(',').includes(name);
}

function peersOf(row: Row): readonly Peer[] {
  const checkedPeers = peersOfShortRun(row.name);
  return row.peers.filter(({ name }) => {
    if (values.peers !== undefined) return values.peers.split(',').includes(name);
    return !short || checkedPeers.includes(name);
  });
}
