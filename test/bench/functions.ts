// The row `functions`: inline functions under `easegress run` with one data thread. Load generator, proxy and runner share
// the machine's cores; only the generator is pinned.

import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { revisionHeader } from '#proxy/common/contract/units/function-unit.ts';
import { measuredOn } from '#test/support/bench-results.ts';
import { reservePort } from '#test/support/ports.ts';
import { parseWrk, type LoadResult } from './compare/load.ts';
import { cpuMicros, startPinned } from './processes.ts';

const hi = "export default () => { return new Response('hi'); }";
const loop = 'export default () => { for (;;); }';
const cli = path.join(import.meta.dirname, '..', '..', 'operator', 'cli.ts');

export interface FunctionStats {
  /** A table in Markdown. */
  readonly text: string;
  readonly passed: boolean;
}

export async function measureFunctions(dir: string, rounds: number, seconds: number): Promise<FunctionStats> {
  const folder = path.join(dir, 'functions');
  mkdirSync(folder);
  const write = (name: string, inline: string): void => {
    const spec = { runtime: 'inline', source: { inline }, scale: { max: 1 }, timeout: '10m' };
    const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name }, spec };
    writeFileSync(path.join(folder, `${name}.yaml`), JSON.stringify(object));
  };
  write('hi', hi);
  write('loop', loop);
  const [port, tlsPort, runnerPort] = [await reservePort(), await reservePort(), await reservePort()];
  const flags = [
    `--ingress-ports=${port},${tlsPort}`,
    '--threads=1',
    '--admin=127.0.0.1:0',
    '--debug-port=0',
    '--grace=0s',
    '--deadline=1s',
  ];
  const logging = `--access-log=${path.join(dir, 'functions-access.log')}`;
  const command = [
    'env',
    `EASEGRESS_RUNNER_LISTEN=127.0.0.1:${runnerPort}`,
    process.execPath,
    cli,
    'run',
    '-f',
    folder,
  ];
  const cores = `0-${availableParallelism() - 1}`;
  await using gateway = await startPinned(
    [...command, ...flags, logging],
    cores,
    port,
    path.join(dir, 'functions.log'),
  );
  const url = (name: string): string => `http://127.0.0.1:${port}/fn/default/${name}`;
  await untilAnswer(url('hi'));

  const measure = async (connections: number, ...target: string[]): Promise<Round[]> => {
    const results: Round[] = [];
    // The first round warms up.
    for (let round = 0; round <= rounds; round++) {
      const before = cpuMicros(gateway.pid);
      const result = await wrk(['-c', String(connections), '-d', `${seconds}s`, ...target]);
      results.push({ ...result, micros: (cpuMicros(gateway.pid) - before) / result.requests });
    }
    return results.slice(1);
  };
  const direct = await measure(64, '-H', `${revisionHeader}: default/hi-00001`, `http://127.0.0.1:${runnerPort}/`);
  const proxied = await measure(64, url('hi'));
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
  const beside = await measure(8, url('hi'));
  if (!loops) throw new Error('the looping function has answered, so the others were measured without it');
  leave.abort();
  await looping;

  const failed = [...direct, ...proxied, ...beside].reduce((sum, one) => sum + one.unexpected + one.socketErrors, 0);
  const rate = (title: string, results: readonly Round[]): Line => {
    const perSecond = median(results.map((result) => result.perSecond));
    const micros = median(results.map((result) => result.micros));
    return [
      title,
      '≥ 10,000',
      `${Math.round(perSecond).toLocaleString('en')} (${micros.toFixed(0)} µs of CPU each)`,
      perSecond >= 10_000,
    ];
  };
  const p99 = Math.max(...beside.map(({ p99Ms }) => p99Ms));
  const first = Math.max(...firsts);
  const lines: Line[] = [
    rate('calls/s on one worker, at the runner', direct),
    rate('calls/s on one worker, through the proxy', proxied),
    ['p99 of 8 clients while another function loops, worst round', '< 50 ms', `${p99.toFixed(1)} ms`, p99 < 50],
    ['from saving a new function to its first answer, worst round', '< 1 s', `${first.toFixed(0)} ms`, first < 1000],
    ['failed calls', '0', String(failed), failed === 0],
  ];
  const table = lines.map(
    ([title, bar, value, passed]) => `| ${title} | ${bar} | ${value} | ${passed ? 'PASS' : 'FAIL'} |`,
  );
  const head = [
    `Measured on ${measuredOn()}; ${rounds} rounds of ${seconds} s.`,
    '',
    '| figure | bar | value | |',
    '|---|---|---|---|',
  ];
  return { text: [...head, ...table].join('\n'), passed: lines.every(([, , , passed]) => passed) };
}

type Line = readonly [title: string, bar: string, value: string, passed: boolean];

interface Round extends LoadResult {
  /** CPU of proxy and runner for one call. */
  readonly micros: number;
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

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
