// The row `functions`: inline functions under `easegress run` with one data thread. Load generator, proxy and runner share
// the machine's cores; only the generator is pinned.

import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { reservePort } from '#test/support/ports.ts';
import { parseWrk, type LoadResult } from './compare/load.ts';
import { familyOf, peakMb, startPinned } from './processes.ts';
import { cli } from '#test/support/command.ts';
import { atMost, exactly, type Figure, median, noted, type Settings, shown } from './figures.ts';

const hi = "export default () => { return new Response('hi'); }";
const loop = 'export default () => { for (;;); }';

/** The bound that a runner derives from the chart's limit of 1 GiB. */
const runnerMiB = 819;

export async function measureFunctions(settings: Settings): Promise<Figure[]> {
  return [...(await besideLoop(settings)), ...(await inTurn(settings, 50)), ...(await inTurn(settings, 100))];
}

async function startGateway(dir: string, functions: Readonly<Record<string, string>>) {
  const folder = mkdtempSync(path.join(dir, 'functions-'));
  const write = (name: string, inline: string): void => {
    const spec = { runtime: 'inline', source: { inline }, scale: { max: 1 }, timeout: '10m' };
    const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name }, spec };
    writeFileSync(path.join(folder, `${name}.yaml`), JSON.stringify(object));
  };
  for (const [name, code] of Object.entries(functions)) write(name, code);
  const [port, tlsPort] = [await reservePort(), await reservePort()];
  const flags = [
    `--ingress-ports=${port},${tlsPort}`,
    '--threads=1',
    '--admin=127.0.0.1:0',
    '--debug-port=0',
    '--grace=0s',
    '--deadline=1s',
  ];
  const logging = `--access-log=${path.join(dir, 'functions-access.log')}`;
  const command = ['env', `EASEGRESS_RUNNER_MEMORY=${runnerMiB}`, process.execPath, cli, 'run', '-f', folder];
  const cores = `0-${availableParallelism() - 1}`;
  const gateway = await startPinned([...command, ...flags, logging], cores, port, path.join(dir, 'functions.log'));
  const url = (name: string): string => `http://127.0.0.1:${port}/fn/default/${name}`;
  return { ...gateway, write, url };
}

async function inTurn({ dir, rounds }: Settings, count: number): Promise<Figure[]> {
  const names = Array.from({ length: count }, (_, index) => `f${index}`);
  await using gateway = await startGateway(dir, Object.fromEntries(names.map((name) => [name, hi])));
  const turns = async (times: number): Promise<number[]> => {
    const durations: number[] = [];
    for (const name of Array.from({ length: times }, () => names).flat()) {
      const began = performance.now();
      if ((await (await fetch(gateway.url(name))).text()) !== 'hi') throw new Error(`${name} has failed`);
      durations.push(performance.now() - began);
    }
    return durations;
  };
  for (const name of names) await untilAnswer(gateway.url(name));
  const runner = familyOf(gateway.pid).find((pid) => pid !== gateway.pid) ?? Number.NaN;
  await turns(4);
  const durations = await turns(rounds * 2);
  const mean = durations.reduce((sum, ms) => sum + ms) / durations.length;
  const title = `mean call of ${count} functions in turn`;
  return [
    {
      ...(count > 50 ? noted(title, mean, ' ms') : atMost(title, { guard: 8.2 }, mean, ' ms')),
      detail: `median ${shown(median(durations), ' ms')}`,
    },
    atMost(`peak memory of the runner with ${count} functions`, 1024, peakMb(runner), ' MiB'),
  ];
}

async function besideLoop({ dir, rounds, seconds }: Settings): Promise<Figure[]> {
  await using gateway = await startGateway(dir, { hi, loop });
  const { write, url } = gateway;
  await untilAnswer(url('hi'));

  const firsts: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const began = performance.now();
    write(`new-${round}`, hi);
    await untilAnswer(url(`new-${round}`));
    firsts.push(performance.now() - began);
  }
  const leave = new AbortController();
  let loops = true;
  const looping = fetch(url('loop'), { signal: leave.signal })
    .catch(() => null)
    .finally(() => (loops = false));
  await wrk(['-c', '8', '-d', '3s', url('hi')]);
  const beside = await wrk(['-c', '8', '-d', `${rounds * seconds}s`, url('hi')]);
  if (!loops) throw new Error('the looping function has answered, so the others were measured without it');
  leave.abort();
  await looping;

  return [
    atMost('from saving a new function to its first response, worst round', 1000, Math.max(...firsts), ' ms'),
    atMost('p99 of 8 clients while another function loops', 50, beside.p99Ms, ' ms'),
    exactly('failed calls meanwhile', 0, beside.unexpected + beside.socketErrors),
  ];
}

async function wrk(flags: readonly string[]): Promise<LoadResult> {
  return parseWrk((await promisify(execFile)('taskset', ['-c', '0', 'wrk', '-t', '1', '--latency', ...flags])).stdout);
}

async function untilAnswer(url: string): Promise<void> {
  for (const end = performance.now() + 60_000; performance.now() < end; await sleep(10)) {
    if ((await (await fetch(url)).text()) === 'hi') return;
  }
  throw new Error(`${url} does not answer`);
}
