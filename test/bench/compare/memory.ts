// Memory with one route: of each gateway after one request, and of ours after load.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cli } from '#test/support/command.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { Fleet, until } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { atMost, type Figure, noted, type Settings, shown } from '../figures.ts';
import { easegress } from '../peers/easegress.ts';
import { nodeFloor } from '../peers/node-floor.ts';
import { type Peer, plainTask } from '../peers/peer.ts';
import { memoryMb, residentMb, startPinned } from '../processes.ts';
import { answerOf } from './answer.ts';
import { startContestant } from './contestant.ts';
import { load } from './load.ts';
import { startOrigin } from './origin.ts';
import { baseRow } from './rows.ts';

const restMs = 12_000;

export async function measureMemory({ dir, short }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  const start = async (peer: Peer) => {
    const contestant = await startContestant(peer, { task: plainTask, dir, upstreamPort: origin.port, cores: '0,1' });
    await answers(contestant.port);
    return contestant;
  };
  const others: string[] = [];
  let floorMb = 0;
  // One at a time, because processes of the same program share pages.
  for (const peer of short ? [nodeFloor] : [baseRow.peer, ...baseRow.others]) {
    await using other = await start(peer);
    await sleep(1000);
    others.push(`${peer.name} ${shown(Math.round(memoryMb(other.pid)))}`);
    if (peer === nodeFloor) floorMb = residentMb(other.pid);
  }
  const figures: Figure[] = [];
  {
    await using ours = await start(easegress);
    await sleep(restMs);
    figures.push({
      ...atMost('idle `easegress run` with one route: PSS', 100, memoryMb(ours.pid), ' MB'),
      detail: [`RSS ${shown(residentMb(ours.pid))}`, ...others].join('; '),
    });
    await load({ row: baseRow, port: ours.port, dir }, 10);
    figures.push(noted('the same under load', memoryMb(ours.pid), ' MB'));
    await sleep(2 * restMs);
    figures.push(noted(`the same ${(2 * restMs) / 1000} s later`, memoryMb(ours.pid), ' MB'));
  }
  const proxy = atMost('idle `easegress proxy` with one route: RSS', 90, await idleProxyMb(dir, origin.port), ' MB');
  const inMain = await idleProxyMb(path.join(dir, 'main'), origin.port, '--threads=0');
  return [
    ...figures,
    { ...proxy, detail: `with \`--threads 0\` ${shown(inMain)}; ${nodeFloor.name} ${shown(floorMb)}` },
  ];
}

async function idleProxyMb(dir: string, originPort: number, ...flags: string[]): Promise<number> {
  await using fleet = new Fleet({ dir, threads: 0, core: null, debug: false });
  const [port, state] = [await reservePort(), path.join(dir, 'proxy')];
  writeFileSync(
    path.join(fleet.manifests, 'web.yaml'),
    manifest(server('web', port, [route('/', 'up')]), proxying('up', originPort)),
  );
  await fleet.startOperator();
  mkdirSync(state, { mode: 0o700 });
  const trust = [
    `--operator=127.0.0.1:${fleet.operatorPort}`,
    `--ca-file=${dir}/operator/ca.pem`,
    `--token-file=${dir}/operator/token`,
  ];
  const command = [
    process.execPath,
    cli,
    'proxy',
    ...trust,
    `--state-dir=${state}`,
    '--admin=127.0.0.1:0',
    '--grace=0s',
  ];
  await using proxy = await startPinned([...command, ...flags], '0,1', port, path.join(dir, 'proxy.log'));
  await answers(port);
  await sleep(restMs);
  return residentMb(proxy.pid);
}

function answers(port: number): Promise<void> {
  return until('it responds', () =>
    answerOf(baseRow, port).then(
      ({ body }) => body.length > 100,
      () => false,
    ),
  );
}
