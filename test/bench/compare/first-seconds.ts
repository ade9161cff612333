// The row `first-seconds`: the latency of a gateway that has just started, which clients feel in every rollout.

import { setTimeout as sleep } from 'node:timers/promises';
import { atMost, type Figure, median, type Settings, shown } from '../figures.ts';
import { easegress } from '../peers/easegress.ts';
import { type Peer, plainTask } from '../peers/peer.ts';
import { startContestant } from './contestant.ts';
import { load } from './load.ts';
import { startOrigin } from './origin.ts';
import { browserRow, headlinePeers, steadyRow } from './rows.ts';

const seconds = 3;
/** On a shared machine, the p99 of our starts differs by a factor of ten, so the median of a few starts is too noisy to guard. */
const ownStartsPerRound = 3;

export async function measureFirstSeconds({ dir, rounds, short }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  const peers = short ? [easegress] : [easegress, ...headlinePeers];
  const p99s = new Map(peers.map((peer) => [peer, { cold: [] as number[], warm: [] as number[] }]));
  const passes = rounds * ownStartsPerRound;
  for (let pass = 1; pass <= passes; pass++) {
    for (const [peer, { cold, warm }] of p99s) {
      if (peer !== easegress && pass % ownStartsPerRound !== 0) continue;
      await using gateway = await startContestant(peer, {
        task: plainTask,
        dir,
        upstreamPort: origin.port,
        cores: '1',
      });
      const { port } = gateway;
      // Kubernetes needs about this long to send traffic to a ready Pod.
      await sleep(1000);
      cold.push(await steadyP99(port, dir));
      if (peer.isCompiled === true || pass < passes) continue;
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

async function steadyP99(port: number, dir: string): Promise<number> {
  const { p99Ms, unexpected, socketErrors } = await load({ row: steadyRow, port, dir }, seconds);
  if (unexpected + socketErrors > 0) throw new Error(`${unexpected + socketErrors} requests failed`);
  return p99Ms;
}
