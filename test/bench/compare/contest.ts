// Runs a row. All gateways are up at once and are measured in turn, so that a noisy minute affects all of them. The
// conditions for the row to count are in checks.ts.

import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { until } from '#test/support/until.ts';
import type { Settings } from '../figures.ts';
import { nodeFloor } from '../peers/node-floor.ts';
import { answerOf } from './answer.ts';
import { makeCertificate } from './certificates.ts';
import { brokenPromises } from './checks.ts';
import { startContestant, type Contestant } from './contestant.ts';
import { load, type LoadResult } from './load.ts';
import { startProvider } from './login.ts';
import { bodies, startOrigin } from './origin.ts';
import type { Peer, Task } from '../peers/peer.ts';
import { preciseCpuMicros } from '../processes.ts';
import type { Row } from './rows.ts';

export interface Round {
  readonly cpuPerRequest: number;
  readonly load: LoadResult;
}

/** Not measured: gateways open their pools, and JIT-compiled gateways reach full speed. */
const warmUpSeconds = 5;

/**
 * Each round gives every turn the load once; gateways that share a turn get it at the same time. Returns the rounds of each
 * entry of `turns.flat()`. Throws if a condition does not hold.
 */
export async function runRow(row: Row, turns: readonly (readonly Peer[])[], settings: Settings): Promise<Round[][]> {
  await using stack = new AsyncDisposableStack();
  const { dir } = settings;
  const origin = stack.use(await startOrigin(dir));
  const task = {
    ...taskOf(row, dir),
    ...(row.name === 'file' && { root: siteFor(row, dir) }),
    ...(row.name === 'login' && { login: stack.use(await startProvider()) }),
  };
  const start = { task, dir, cores: row.cores, upstreamPort: task.grpc ? origin.grpcPort : origin.port };
  const contestants: Contestant[] = [];
  for (const peer of new Set(turns.flat())) contestants.push(stack.use(await startContestant(peer, start)));
  for (const { port, cookie } of contestants) {
    await until('it responds', () =>
      answerOf(row, port, cookie).then(
        ({ body }) => body.length > 100,
        () => false,
      ),
    );
  }
  const groups = turns.map((peers) => peers.flatMap((peer) => contestants.filter((one) => one.peer === peer)));
  for (const group of groups) await warmUp(group, row, dir);
  const faults: string[] = [];
  const series = groups.map((group) => group.map((contestant) => ({ contestant, rounds: [] as Round[] })));
  for (let round = 0; round < settings.rounds; round++) {
    for (const turn of series) {
      await Promise.all(
        turn.map(async ({ contestant, rounds }) => {
          const result = await ask(contestant, row, settings);
          const failed = result.load.unexpected + result.load.socketErrors;
          if (failed > 0) faults.push(`${contestant.peer.name} failed ${failed} requests`);
          rounds.push(result);
        }),
      );
    }
  }
  const gateways = contestants.filter(({ peer }) => peer !== nodeFloor);
  faults.push(...(await brokenPromises(gateways, row, dir)));
  if (faults.length > 0) throw new Error(faults.join('\n'));
  return series.flat().map(({ rounds }) => rounds);
}

/** Gateways that share a turn also share their warm-up, so that none of them idles before its first round. */
async function warmUp(group: readonly Contestant[], row: Row, dir: string): Promise<void> {
  const saturated: Row = row.traffic === 'steady' ? { ...row, traffic: 'requests' } : row;
  const seconds = group.reduce((sum, { peer }) => sum + (peer.isCompiled === true ? 1 : warmUpSeconds), 0);
  await Promise.all(group.map((contestant) => ask(contestant, saturated, { dir, seconds })));
}

function taskOf(row: Row, dir: string): Task {
  return {
    path: row.path,
    gzip: row.gzip,
    cached: row.cached === true,
    certificate: row.tls === 'none' ? null : makeCertificate(dir, row.tls),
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
  { port, pid, cookie }: Contestant,
  row: Row,
  { dir, seconds }: { dir: string; seconds: number },
): Promise<Round> {
  const before = preciseCpuMicros(pid);
  const result = await load({ row, port, dir, cookie }, seconds);
  return { load: result, cpuPerRequest: (preciseCpuMicros(pid) - before) / result.requests };
}
