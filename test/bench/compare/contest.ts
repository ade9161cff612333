// Runs a row. All gateways are up at once and are measured in turn, so that a noisy minute affects all of them. The
// conditions for the row to count are in checks.ts.

import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { BenchCertificates } from './certificates.ts';
import { brokenPromises } from './checks.ts';
import { startContestant, type Contestant } from './contestant.ts';
import { load, type LoadResult } from './load.ts';
import { bodies, type Origin } from './origin.ts';
import type { Peer, Task } from '../peers/peer.ts';
import { cpuMicros, memoryMb } from '../processes.ts';
import type { Row } from './rows.ts';

export interface Round {
  readonly cpuPerRequest: number;
  readonly load: LoadResult;
}

export interface RowResult {
  readonly row: Row;
  readonly rounds: ReadonlyMap<string, readonly Round[]>;
  /** PSS in MB after the load. */
  readonly memoryAfter: ReadonlyMap<string, number>;
  /** Conditions that did not hold: the row does not count. */
  readonly faults: readonly string[];
}

export interface RunOptions {
  readonly dir: string;
  readonly origin: Origin;
  readonly certificates: BenchCertificates;
  readonly rounds: number;
  readonly seconds: number;
  readonly peers: readonly Peer[];
}

/** Not measured: gateways open their pools, and JIT-compiled gateways reach full speed. */
const warmUpSeconds = 2;

export async function runRow(row: Row, options: RunOptions): Promise<RowResult> {
  await using stack = new AsyncDisposableStack();
  const { dir, origin } = options;
  const faults: string[] = [];
  const rounds = new Map<string, Round[]>(options.peers.map((peer) => [peer.name, []]));
  const task = { ...taskOf(row, options.certificates), ...(row.name === 'file' ? { root: siteFor(row, dir) } : {}) };
  const start = { task, dir, cores: row.cores, upstreamPort: task.grpc ? origin.grpcPort : origin.port };
  const contestants: Contestant[] = [];
  for (const peer of options.peers) contestants.push(stack.use(await startContestant(peer, start)));
  for (const contestant of contestants) await ask(contestant, row, { dir, seconds: warmUpSeconds });
  for (let round = 0; round < options.rounds; round++) {
    for (const contestant of contestants) {
      const result = await ask(contestant, row, options);
      const { unexpected, socketErrors } = result.load;
      const { name } = contestant.peer;
      if (unexpected > 0) faults.push(`${row.name}: ${name} gave ${unexpected} unexpected answers`);
      if (socketErrors > 0) faults.push(`${row.name}: ${name} had ${socketErrors} socket errors`);
      rounds.get(name)?.push(result);
    }
  }
  const memoryAfter = new Map(contestants.map(({ peer, pid }) => [peer.name, memoryMb(pid)]));
  faults.push(...(await brokenPromises(contestants, row, dir)));
  return { row, rounds, memoryAfter, faults };
}

function taskOf(row: Row, certificates: BenchCertificates): Task {
  return {
    hosts: row.hosts,
    gzip: row.gzip,
    cached: row.cached === true,
    certificate: row.tls === 'none' ? null : certificates[row.tls],
    grpc: row.traffic === 'calls',
    large: row.path === '/10m',
  };
}

function siteFor(row: Row, dir: string): string {
  const root = mkdtempSync(path.join(dir, 'site-'));
  writeFileSync(path.join(root, row.path), bodies[row.path]);
  return root;
}

async function ask(
  { port, pid }: Contestant,
  row: Row,
  { dir, seconds }: { dir: string; seconds: number },
): Promise<Round> {
  const before = cpuMicros(pid);
  const result = await load({ row, port, dir }, seconds);
  return { load: result, cpuPerRequest: (cpuMicros(pid) - before) / result.requests };
}
