// The row `first-seconds`: the latency of a gateway that has just started, which clients feel in every rollout.

import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#test/support/until.ts';
import { atMost, type Figure, median, type Settings, shown } from '../figures.ts';
import { easegress } from '../peers/easegress.ts';
import { type Peer, plainTask } from '../peers/peer.ts';
import { startContestant } from './contestant.ts';
import { load } from './load.ts';
import { startOrigin } from './origin.ts';
import { browserRow, headlinePeers, steadyRow } from './rows.ts';

const seconds = 3;

export async function measureFirstSeconds({ dir, rounds, short }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  const peers = short ? [easegress] : [easegress, ...headlinePeers];
  const p99s = new Map(peers.map((peer) => [peer, { cold: [] as number[], warm: [] as number[] }]));
  for (let round = 1; round <= rounds; round++) {
    for (const [peer, { cold, warm }] of p99s) {
      await using gateway = await startContestant(peer, {
        task: plainTask,
        dir,
        upstreamPort: origin.port,
        cores: '1',
      });
      const { port, adminPort } = gateway;
      if (peer.metrics === true) await until('it is ready', () => isReady(adminPort));
      // Kubernetes needs about this long to send traffic to a ready Pod.
      await sleep(1000);
      cold.push(await steadyP99(port, dir));
      if (peer.isCompiled === true || round < rounds) continue;
      await load({ row: browserRow, port, dir }, 5);
      while (warm.length < rounds) warm.push(await steadyP99(port, dir));
    }
  }
  const p99 = (peer: Peer, phase: 'cold' | 'warm'): number => median(p99s.get(peer)?.[phase] ?? []);
  const title = `a new process, first ${seconds} s at 2,000 a second: p99`;
  const ratio = p99(easegress, 'cold') / p99(easegress, 'warm');
  return [
    {
      ...atMost(`${title} ÷ warm`, { guard: 11 }, ratio),
      detail: `${shown(p99(easegress, 'cold'), ' ms')} ÷ ${shown(p99(easegress, 'warm'), ' ms')}`,
      headline: { title, unit: ' ms', values: Object.fromEntries(peers.map((peer) => [peer.name, p99(peer, 'cold')])) },
    },
  ];
}

export function isReady(adminPort: number): Promise<boolean> {
  return fetch(`http://127.0.0.1:${adminPort}/readyz`).then(
    ({ ok }) => ok,
    () => false,
  );
}

async function steadyP99(port: number, dir: string): Promise<number> {
  const { p99Ms, unexpected, socketErrors } = await load({ row: steadyRow, port, dir }, seconds);
  if (unexpected + socketErrors > 0) throw new Error(`${unexpected + socketErrors} requests failed`);
  return p99Ms;
}
