// The row `sidecars`: what a call through two sidecars with mutual TLS costs. All processes run the bundle. The sidecars share
// core 1; the load and the origin share core 0.

import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { measuredOn } from '#test/support/bench-results.ts';
import { Fleet, until } from '#test/support/gateway/fleet.ts';
import { callPort } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { parseH2load, parseWrk, type LoadResult } from './compare/load.ts';
import { startOrigin } from './compare/origin.ts';
import { startNginxHops, type Hops } from './peers/nginx-hops.ts';
import { cpuMicros, residentMb } from './processes.ts';

export type Line = readonly [title: string, bar: string, value: string, passed: boolean];

export interface Table {
  readonly text: string;
  readonly passed: boolean;
}

export interface Rounds {
  readonly rounds: number;
  readonly seconds: number;
  /** Widens the time bars. */
  readonly factor: number;
}

export async function measureSidecars(parent: string, { rounds, seconds, factor }: Rounds): Promise<Table> {
  const dir = path.join(parent, 'sidecars');
  mkdirSync(dir);
  await using origin = await startOrigin(dir);
  await using fleet = new Fleet({ dir, threads: 0, core: 1, debug: false, command: bundleIn(parent) });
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
    await start('stock', ['--outgoing=127.0.0.1:0', `--port=${origin.port}`]),
  ];
  const call = () => callPort(outgoing, '/', { headers: { host: 'stock' } }).catch(() => null);
  await until('orders reaches stock', async () => (await call())?.status === 200);
  await sleep(10_000);
  const largestMb = (): number => Math.max(...sidecars.map(({ pid }) => residentMb(pid)));
  const idleMb = largestMb();

  await using nginx = await startNginxHops(dir, origin.port);
  const ours: Hops = { port: outgoing, pids: sidecars.map(({ pid }) => pid) };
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
  const [p50, perCall] = [medianOf(our, 'addedMs'), medianOf(our, 'micros')];
  return tableOf(`${rounds} rounds of ${seconds} s`, [
    ['added at p50, one connection', '≤ 0.4 ms', `${p50.toFixed(2)} ms`, p50 <= 0.4 * factor],
    ['the same for two nginx', '', `${medianOf(their, 'addedMs').toFixed(2)} ms`, true],
    [
      'CPU of both sidecars for a call, 64 connections',
      '≤ 120 µs',
      `${perCall.toFixed(0)} µs`,
      perCall <= 120 * factor,
    ],
    ['the same for two nginx', '', `${medianOf(their, 'micros').toFixed(0)} µs`, true],
    ['the same for the sidecars during the warm-up', '', `${cold.micros.toFixed(0)} µs`, true],
    ['resident memory of an idle sidecar', '≤ 80 MB', `${idleMb.toFixed(1)} MB`, idleMb <= 80],
    ['resident memory right after the load', '', `${loadedMb.toFixed(0)} MB`, true],
    ['resident memory 25 s later', '', `${largestMb().toFixed(0)} MB`, true],
    ['failed calls', '0', String(failed), failed === 0],
  ]);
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

/** Builds the bundle only once. */
export function bundleIn(dir: string): string {
  const folder = path.join(dir, 'bundle');
  const script = path.join(import.meta.dirname, '../../hack/build/bundle.ts');
  if (!existsSync(folder)) execFileSync(process.execPath, [script, folder], { stdio: 'inherit' });
  return path.join(folder, 'easegress.js');
}

export function tableOf(method: string, lines: readonly Line[]): Table {
  const rows = lines.map(([title, bar, value, passed]) => {
    const verdict = passed ? 'PASS' : 'FAIL';
    return `| ${title} | ${bar} | ${value} | ${bar === '' ? '' : verdict} |`;
  });
  const head = [`Measured on ${measuredOn()}; ${method}.`, '', '| figure | bar | value | |', '|---|---|---|---|'];
  return { text: [...head, ...rows].join('\n'), passed: lines.every(([, , , passed]) => passed) };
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

function medianOf(rounds: readonly Round[], stat: keyof Round): number {
  return rounds.map((round) => round[stat]).toSorted((a, b) => a - b)[Math.floor(rounds.length / 2)] ?? Number.NaN;
}
