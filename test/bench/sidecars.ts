// The row `sidecars`: what a call through two sidecars with mutual TLS costs. All processes run the bundle. The sidecars share
// core 1; wrk and the origin share core 0.

import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { measuredOn } from '#test/support/figures.ts';
import { Fleet, until } from '#test/support/fleet.ts';
import { callPort } from '#test/support/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { parseWrk, type LoadResult } from './load.ts';
import { startOrigin } from './origin.ts';
import { cpuMicros, residentMb } from './processes.ts';

export type Line = readonly [title: string, bar: string, value: string, passed: boolean];

export interface Table {
  readonly text: string;
  readonly passed: boolean;
}

export interface Rounds {
  readonly rounds: number;
  readonly seconds: number;
  /** Widens the bars for times. */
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

  const cpu = (): number => sidecars.reduce((sum, { pid }) => sum + cpuMicros(pid), 0);
  const [added, micros]: [number[], number[]] = [[], []];
  let failed = 0;
  await wrk(outgoing, 64, 2 * seconds);
  for (let round = 0; round < rounds; round++) {
    const [direct, single] = [await wrk(origin.port, 1, seconds), await wrk(outgoing, 1, seconds)];
    const before = cpu();
    const loaded = await wrk(outgoing, 64, seconds);
    micros.push((cpu() - before) / loaded.requests);
    added.push(single.p50Ms - direct.p50Ms);
    for (const { unexpected, socketErrors } of [single, loaded]) failed += unexpected + socketErrors;
  }
  const [p50, perCall] = [median(added), median(micros)];
  return tableOf(`${rounds} rounds of ${seconds} s`, [
    ['added at p50, one connection', '≤ 0.4 ms', `${p50.toFixed(2)} ms`, p50 <= 0.4 * factor],
    [
      'CPU of both sidecars for a call, 64 connections',
      '≤ 120 µs',
      `${perCall.toFixed(0)} µs`,
      perCall <= 120 * factor,
    ],
    ['resident memory of an idle sidecar', '≤ 80 MB', `${idleMb.toFixed(1)} MB`, idleMb <= 80],
    ['resident memory right after the load', '', `${largestMb().toFixed(0)} MB`, true],
    ['failed calls', '0', String(failed), failed === 0],
  ]);
}

export function writeMesh({ manifests }: Fleet, services: readonly object[]): void {
  const mesh = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'ServiceMesh', metadata: { name: 'bench' } };
  writeFileSync(path.join(manifests, 'mesh.yaml'), JSON.stringify({ ...mesh, spec: { services } }));
}

/** Builds it once. */
export function bundleIn(dir: string): string {
  const folder = path.join(dir, 'bundle');
  const script = path.join(import.meta.dirname, '..', '..', 'hack', 'bundle.ts');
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

async function wrk(port: number, connections: number, seconds: number): Promise<LoadResult> {
  const load = ['-t', '1', '-c', String(connections), '-d', `${seconds}s`, '--latency', '-H', 'Host: stock'];
  const { stdout } = await promisify(execFile)('taskset', ['-c', '0', 'wrk', ...load, `http://127.0.0.1:${port}/`]);
  return parseWrk(stdout);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
