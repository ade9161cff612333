// Resident and anonymous memory of each gateway with one route: after one request, and under load.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cli } from '#test/support/command.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { type Figure, noted, releaseCheck, type Settings, shown } from '../figures.ts';
import { easegress, released } from '../peers/easegress.ts';
import { plainTask } from '../peers/peer.ts';
import { anonymousMb, familyOf, residentMb, startPinned } from '../processes.ts';
import { answerOf } from './answer.ts';
import { type Contestant, startContestant } from './contestant.ts';
import { load } from './load.ts';
import { startOrigin } from './origin.ts';
import { baseRow, browserRow, headlinePeers } from './rows.ts';

const restMs = 12_000;

/** In MB, of all processes of a gateway. */
interface Memory {
  readonly resident: number;
  readonly anonymous: number;
}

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
  const proxy = await idleProxyMemory(dir, origin.port);
  const idle = new Map(gateways.map(({ peer, pid }) => [peer.name, memoryOf(pid)]));
  const loaded = new Map<string, Memory>();
  for (const { peer, pid, port } of gateways) {
    await load({ row: browserRow, port, dir }, peer.isCompiled === true ? 3 : 10);
    loaded.set(peer.name, memoryOf(pid));
  }
  return [
    ...compared('idle with one route', idle),
    ...compared('saturated', loaded),
    noted('idle `easegress proxy` with one route: RSS', proxy.resident, ' MB'),
    noted('idle `easegress proxy` with one route: anonymous memory', proxy.anonymous, ' MB'),
  ];
}

/** `memories` is by the name of the gateway. */
function compared(situation: string, memories: ReadonlyMap<string, Memory>): Figure[] {
  const figure = (title: string, kind: keyof Memory): Figure => {
    const mbOf = (name: string): number => memories.get(name)?.[kind] ?? Number.NaN;
    const peers = headlinePeers.map(({ name }) => name).filter((name) => memories.has(name));
    const values = Object.fromEntries([easegress.name, ...peers].map((name) => [name, mbOf(name)]));
    return {
      ...noted(title, mbOf(easegress.name), ' MB'),
      detail: peers.map((name) => `${name} ${shown(mbOf(name), ' MB')}`).join('; '),
      headline: { title, unit: ' MB', values },
    };
  };
  const title = `${situation}: anonymous memory`;
  const figures = [figure(`${situation}: RSS`, 'resident'), figure(title, 'anonymous')];
  const [now, before] = [memories.get(easegress.name), memories.get(released.name)];
  if (now === undefined || before === undefined) return figures;
  return [...figures, releaseCheck(`${title} ÷ ${released.name}`, [now.anonymous], [before.anonymous])];
}

function memoryOf(pid: number): Memory {
  const total = (mbOf: (member: number) => number): number =>
    familyOf(pid).reduce((sum, member) => sum + mbOf(member), 0);
  return { resident: total(residentMb), anonymous: total(anonymousMb) };
}

async function idleProxyMemory(dir: string, originPort: number): Promise<Memory> {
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
  return memoryOf(proxy.pid);
}

function answers(port: number): Promise<void> {
  return until('it responds', () =>
    answerOf(baseRow, port).then(
      ({ body }) => body.length > 100,
      () => false,
    ),
  );
}
