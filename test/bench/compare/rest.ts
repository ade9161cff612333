// The memory that remains after a minute of load and a minute of rest: the ratio of our gateway's resident memory at
// the end to that before. The baseline is taken warm, because the first seconds of load compile the hot code and fill
// the pools. The table also shows the value just after the start. Small and large responses alternate.

import { setTimeout as sleep } from 'node:timers/promises';
import { startContestant } from './contestant.ts';
import { load } from './load.ts';
import { easegress } from '../peers/easegress.ts';
import { plainTask } from '../peers/peer.ts';
import { residentMb } from '../processes.ts';
import { rows } from './rows.ts';

export interface RestStats {
  readonly loadSeconds: number;
  readonly restSeconds: number;
  readonly freshMb: number;
  readonly warmMb: number;
  readonly afterMb: number;
}

export interface RestOptions {
  readonly dir: string;
  readonly upstreamPort: number;
  readonly loadSeconds: number;
  readonly restSeconds: number;
}

export async function measureRest(options: RestOptions): Promise<RestStats> {
  const { dir, upstreamPort, loadSeconds, restSeconds } = options;
  await using contestant = await startContestant(easegress, { task: plainTask, dir, upstreamPort, cores: '1' });
  const { pid, port } = contestant;
  const turns = rows.filter(({ name }) => name === 'base' || name === 'large');
  const work = async (seconds: number): Promise<void> => {
    for (const row of turns) await load({ row, port, dir }, seconds / turns.length);
  };
  await sleep(2000);
  const freshMb = residentMb(pid);
  await work(4);
  await sleep(5000);
  const warmMb = residentMb(pid);
  await work(loadSeconds);
  await sleep(restSeconds * 1000);
  return { loadSeconds, restSeconds, freshMb, warmMb, afterMb: residentMb(pid) };
}
