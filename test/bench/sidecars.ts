// The row `sidecars`: what a call through two sidecars with mutual TLS costs. All processes run the bundle. The sidecars share
// core 1; the load and the origin share core 0.

import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { cli } from '#test/support/command.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { callPort } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { parseH2load, parseWrk, type LoadResult } from './compare/load.ts';
import { startOrigin } from './compare/origin.ts';
import { released, releasedCli } from './peers/easegress.ts';
import { startNginxHops, type Hops } from './peers/nginx-hops.ts';
import { cpuMicros, residentMb } from './processes.ts';
import {
  atMost,
  confirmedReleaseCheck,
  type Figure,
  median,
  noted,
  type PairedCosts,
  ratioOf,
  type Settings,
  shown,
} from './figures.ts';

export async function measureSidecars({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using fleet = new Fleet({ dir, threads: 0, core: 1, debug: false });
  const ours = await startSidecars(fleet, origin.port);
  await sleep(10_000);
  const largestMb = (): number => Math.max(...ours.pids.map((pid) => residentMb(pid)));
  const idleMb = largestMb();

  await using nginx = await startNginxHops(dir, origin.port);
  const cold = await measureCpu(ours, warmUpCalls);
  await measureCpu(nginx, 1000);
  const [our, their]: [Round[], Round[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    const direct = await wrk(origin.port, seconds);
    their.push(await measureRound(nginx, direct, seconds));
    our.push(await measureRound(ours, direct, seconds));
  }
  const loadedMb = largestMb();
  await sleep(25_000);
  const failed = [cold, ...our, ...their].reduce((sum, round) => sum + round.failed, 0);
  if (failed > 0) throw new Error(`${failed} calls failed`);
  const compared = (what: string, stat: 'micros' | 'addedMs', unit: string): Figure => {
    const [own = [], other = []] = [our, their].map((all) => all.map((round) => round[stat]));
    return {
      ...ratioOf(what, undefined, own, other),
      detail: `${shown(median(own), unit)} ÷ ${shown(median(other), unit)}`,
    };
  };
  return [
    compared('two sidecars with mutual TLS: CPU ÷ two nginx', 'micros', ' µs'),
    compared('the same: added latency at p50', 'addedMs', ' ms'),
    noted('idle sidecar: RSS', idleMb, ' MB'),
    {
      ...atMost('sidecar 25 s after load: RSS', { guard: 107 }, largestMb(), ' MB'),
      detail: `under load ${shown(loadedMb, ' MB')}`,
    },
    await confirmedReleaseCheck(`two sidecars with mutual TLS: CPU ÷ ${released.name}`, () =>
      measureBesideRelease(origin.port, { dir: mkdtempSync(path.join(dir, 'pair-')), rounds, seconds }),
    ),
  ];
}

/** New sidecars of both versions get the load at once, so that noise and V8's warm-up affect them alike. */
async function measureBesideRelease(
  originPort: number,
  { dir, rounds, seconds }: Omit<Settings, 'short'>,
): Promise<PairedCosts> {
  await using fleets = new AsyncDisposableStack();
  const versions: Hops[] = [];
  for (const [name, command] of Object.entries({ current: cli, released: releasedCli })) {
    const fleet = new Fleet({ dir: path.join(dir, name), command, threads: 0, core: 1, debug: false });
    versions.push(await startSidecars(fleets.use(fleet), originPort));
  }
  const measureBoth = (calls: number) => Promise.all(versions.map((hops) => measureCpu(hops, calls)));
  await measureBoth(warmUpCalls);
  const results: Omit<Round, 'addedMs'>[][] = [];
  for (let round = 0; round < rounds + 4; round++) results.push(await measureBoth(seconds * callsPerRoundSecond));
  if (results.flat().some(({ failed }) => failed > 0)) throw new Error('calls failed beside the last release');
  const [now = [], before = []] = versions.map((_, index) =>
    results.map((round) => round[index]?.micros ?? Number.NaN),
  );
  return [now, before];
}

/** Starts the fleet's operator, and the sidecars of a caller and of the origin. */
async function startSidecars(fleet: Fleet, originPort: number): Promise<Hops> {
  const dir = path.dirname(fleet.manifests);
  writeMesh(fleet, [{ name: 'orders' }, { name: 'stock' }]);
  await fleet.startOperator();
  const outgoing = await reservePort();
  const start = (service: string, own: readonly string[]) =>
    fleet.start(service, [
      'sidecar',
      `--service=${service}`,
      `--operator=127.0.0.1:${fleet.operatorPort}`,
      `--token-file=${path.join(dir, 'operator', 'token')}`,
      `--ca-file=${path.join(dir, 'operator', 'ca.pem')}`,
      `--access-log=${path.join(dir, `${service}-access.log`)}`,
      '--incoming=127.0.0.1:0',
      ...own,
    ]);
  const sidecars = [
    await start('orders', [`--outgoing=127.0.0.1:${outgoing}`]),
    await start('stock', ['--outgoing=127.0.0.1:0', `--port=${originPort}`]),
  ];
  const call = () => callPort(outgoing, '/', { headers: { host: 'stock' } }).catch(() => null);
  await until('orders reaches stock', async () => (await call())?.status === 200);
  return { port: outgoing, pids: sidecars.map(({ pid }) => pid) };
}

/** V8 optimises a function after a number of calls, so a slower machine needs a longer warm-up. */
const warmUpCalls = 50_000;
const callsPerRoundSecond = 4000;

interface Round {
  readonly addedMs: number;
  readonly micros: number;
  readonly failed: number;
}

async function measureRound(hops: Hops, direct: LoadResult, seconds: number): Promise<Round> {
  const single = await wrk(hops.port, seconds);
  const { micros, failed } = await measureCpu(hops, seconds * callsPerRoundSecond);
  return { addedMs: single.p50Ms - direct.p50Ms, micros, failed: failed + single.unexpected + single.socketErrors };
}

/** By count, not by time: wrk ends by aborting its calls, which costs the next round a TLS handshake for each of them. */
async function measureCpu(hops: Hops, calls: number): Promise<Omit<Round, 'addedMs'>> {
  const before = cpuOf(hops);
  const load = ['h2load', '--h1', '-c', '64', '-n', String(calls), '-H', ':authority: stock'];
  const { requests, unexpected, socketErrors } = parseH2load(await runLoad(load, hops.port));
  return { micros: (cpuOf(hops) - before) / requests, failed: unexpected + socketErrors };
}

function cpuOf({ pids }: Hops): number {
  return pids.reduce((sum, pid) => sum + cpuMicros(pid), 0);
}

export function writeMesh({ manifests }: Fleet, services: readonly object[]): void {
  const mesh = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'ServiceMesh', metadata: { name: 'bench' } };
  writeFileSync(path.join(manifests, 'mesh.yaml'), JSON.stringify({ ...mesh, spec: { services } }));
}

async function wrk(port: number, seconds: number): Promise<LoadResult> {
  const load = ['wrk', '-t', '1', '-c', '1', '-d', `${seconds}s`, '--latency', '-H', 'Host: stock'];
  const result = parseWrk(await runLoad(load, port));
  if (result.requests === 0) throw new Error(`no call to port ${port} ended within ${seconds} s`);
  return result;
}

async function runLoad(command: readonly string[], port: number): Promise<string> {
  return (await promisify(execFile)('taskset', ['-c', '0', ...command, `http://127.0.0.1:${port}/`])).stdout;
}
