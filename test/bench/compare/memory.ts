// Resident memory of each gateway with one route: after one request, and under load.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cli } from '#test/support/command.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { Fleet, until } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { atMost, type Figure, noted, type Settings, shown } from '../figures.ts';
import { easegress, released } from '../peers/easegress.ts';
import { plainTask } from '../peers/peer.ts';
import { familyOf, residentMb, startPinned } from '../processes.ts';
import { answerOf } from './answer.ts';
import { type Contestant, startContestant } from './contestant.ts';
import { load } from './load.ts';
import { startOrigin } from './origin.ts';
import { baseRow, browserRow, headlinePeers } from './rows.ts';

const restMs = 12_000;

export async function measureMemory({ dir, short }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using stack = new AsyncDisposableStack();
  const gateways: Contestant[] = [];
  for (const peer of short ? [easegress] : [easegress, released, ...headlinePeers]) {
    const gateway = stack.use(
      await startContestant(peer, { task: plainTask, dir, upstreamPort: origin.port, cores: '0,1' }),
    );
    await answers(gateway.port);
    gateways.push(gateway);
  }
  // The other gateways rest meanwhile.
  const proxyMb = await idleProxyMb(dir, origin.port);
  const idle = Object.fromEntries(gateways.map(({ peer, pid }) => [peer.name, familyMb(pid)]));
  const loaded: Record<string, number> = {};
  for (const { peer, pid, port } of gateways) {
    await load({ row: browserRow, port, dir }, peer.isCompiled === true ? 3 : 10);
    loaded[peer.name] = familyMb(pid);
  }
  return [
    compared('idle with one route: RSS', idle),
    compared('saturated: RSS', loaded),
    atMost('idle `easegress proxy` with one route: RSS', 90, proxyMb, ' MB'),
  ];
}

function compared(title: string, values: Readonly<Record<string, number>>): Figure {
  const before = values[released.name];
  return {
    ...noted(title, values[easegress.name] ?? Number.NaN, ' MB'),
    detail: before === undefined ? '' : `${released.name} ${shown(before, ' MB')}`,
    headline: { title, unit: ' MB', values },
  };
}

function familyMb(pid: number): number {
  return familyOf(pid).reduce((sum, member) => sum + residentMb(member), 0);
}

async function idleProxyMb(dir: string, originPort: number): Promise<number> {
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
  await using proxy = await startPinned(command, '0,1', port, path.join(dir, 'proxy.log'));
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
