// Counts the instructions that the gateway runs in user space for a browser's request. A busy machine hardly changes
// the count, so the count shows gains of 1 %, which CPU time hides in noise. The most expensive functions are listed on
// standard error.

import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { cli } from '#test/support/command.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { makeCertificate } from '../compare/certificates.ts';
import { browserHeaders, parseH2load } from '../compare/load.ts';
import { apiPath, startOrigin } from '../compare/origin.ts';
import { atMost, type Figure, noted, rangeOf, type Settings } from '../figures.ts';
import { startPinned } from '../processes.ts';
import { instructionsByFunction, profileFlags } from './callgrind.ts';

const run = promisify(execFile);

/** One gateway process serves all scenarios, one after the other. `load` has the flags for h2load. */
const scenarios = {
  http1: { title: 'HTTP/1.1', scheme: 'http', load: ['--h1', '-c32'] },
  ingress: { title: 'an Ingress of the class nginx', scheme: 'http', load: ['--h1', '-c32', '-H', ':authority: shop'] },
  http2: { title: 'HTTP/2 over TLS', scheme: 'https', load: ['-c4', '-m8'] },
} as const;
type Scenario = keyof typeof scenarios;
type Ports = Readonly<Record<Scenario, number>>;

const http1Limit = { guard: 113_000 };
const warmUpRequests = 20_000;
const countedRequests = 1600;
const rounds = 3;
const listedFunctions = 25;

const nodeFlags = [
  `--require=${path.join(import.meta.dirname, 'counting-clock.cjs')}`,
  '--perf-basic-prof',
  '--no-concurrent-recompilation',
  // Valgrind runs the warm-up many times slower, so V8 is told to optimise sooner than usual.
  '--invocation-count-for-turbofan=1000',
  // A full collection in the pause between two rounds would discard compiled code.
  '--no-memory-reducer',
];

export async function measureInstructions(
  { dir }: Pick<Settings, 'dir'>,
  wanted: readonly Scenario[] = ['http1', 'ingress', 'http2'],
): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  const ports = { http1: await reservePort(), ingress: await reservePort(), http2: await reservePort() };
  const profiles = path.join(dir, 'profile');
  const valgrind = ['valgrind', '--tool=callgrind', '--instr-atstart=no', `--callgrind-out-file=${profiles}`];
  const command = [...valgrind, ...profileFlags, ...(await gatewayCommand(dir, ports, origin.port))];
  const cores = `0-${availableParallelism() - 1}`;
  await using gateway = await startPinned(command, cores, ports.http1, path.join(dir, 'stderr'));
  const control = (...words: string[]) => run('callgrind_control', [...words, String(gateway.pid)]);
  // With --perf-basic-prof, V8 always writes its map to this path.
  const perfMap = `/tmp/perf-${gateway.pid}.map`;
  using _map = { [Symbol.dispose]: () => rmSync(perfMap, { force: true }) };
  // The first client ends the gateway's own warm-up, which needs the real clock. The signal then replaces that clock.
  await (await fetch(`http://127.0.0.1:${ports.http1}${apiPath}`, { headers: { connection: 'close' } })).text();
  await sleep(5000);
  process.kill(gateway.pid, 'SIGUSR2');
  const figures: Figure[] = [];
  let dumps = 0;
  for (const scenario of wanted) {
    await sendRequests(scenario, ports, warmUpRequests);
    await control('--instr=on');
    const counts: Map<string, number>[] = [];
    for (let round = 0; round < rounds; round++) {
      await control('--zero');
      await sendRequests(scenario, ports, countedRequests);
      await control('--dump');
      counts.push(
        instructionsByFunction(readFileSync(`${profiles}.${++dumps}`, 'utf8'), readFileSync(perfMap, 'utf8')),
      );
    }
    await control('--instr=off');
    figures.push(lowestCount(scenario, counts));
  }
  return figures;
}

async function gatewayCommand(dir: string, ports: Ports, originPort: number): Promise<string[]> {
  const { certificate, key } = makeCertificate(dir);
  const tls = { https: true, certBase64: readFileSync(certificate, 'base64'), keyBase64: readFileSync(key, 'base64') };
  const backendPool = { servers: [{ url: `http://127.0.0.1:${originPort}` }] };
  const server = { address: '127.0.0.1', keepAlive: true, rules: [{ paths: [{ pathPrefix: '/', backendPool }] }] };
  const file = path.join(dir, 'objects.yaml');
  writeFileSync(
    file,
    manifest(
      object('HTTPServer', 'plain', { ...server, port: ports.http1 }),
      object('HTTPServer', 'secure', { ...server, ...tls, port: ports.http2 }),
      ingress('shop', { ingressClassName: 'nginx', rules: [hostRule('shop', { '/': 'origin' })] }),
      ...service('origin', originPort),
    ),
  );
  const flags = [
    '--threads=0',
    '--grace=0s',
    '--access-log-format=json',
    '--nginx-class=nginx',
    `--access-log=${path.join(dir, 'access.log')}`,
    `--admin=127.0.0.1:${await reservePort()}`,
    `--ingress-ports=${ports.ingress},${await reservePort()}`,
  ];
  return [
    process.execPath,
    ...nodeFlags,
    `--logfile=${dir}/v8.log`,
    '--no-logfile-per-isolate',
    cli,
    'run',
    file,
    ...flags,
  ];
}

async function sendRequests(scenario: Scenario, ports: Ports, count: number): Promise<void> {
  const { scheme, load } = scenarios[scenario];
  const headers = browserHeaders.flatMap((header) => ['-H', header]);
  const url = `${scheme}://127.0.0.1:${ports[scenario]}${apiPath}?id=1`;
  const { stdout } = await run('h2load', [...load, `-n${count}`, ...headers, url]);
  const { requests, unexpected, socketErrors } = parseH2load(stdout);
  if (requests !== count || unexpected + socketErrors > 0) throw new Error(`not all requests succeeded:\n${stdout}`);
}

/** A round in which V8 still compiled a function is more expensive, so the cheapest round counts. */
function lowestCount(scenario: Scenario, counts: readonly Map<string, number>[]): Figure {
  const totals = counts.map((round) => [...round.values()].reduce((sum, count) => sum + count, 0));
  const lowest = Math.min(...totals);
  const functions = [...(counts[totals.indexOf(lowest)] ?? [])].toSorted(([, a], [, b]) => b - a);
  for (const [name, count] of functions.slice(0, listedFunctions))
    console.error(`${String(Math.round(count / countedRequests)).padStart(8)}  ${name.slice(0, 110)}`);
  const what = `instructions for a browser's request, ${scenarios[scenario].title}`;
  const perRequest = lowest / countedRequests;
  const figure = scenario === 'http1' ? atMost(what, http1Limit, perRequest) : noted(what, perRequest);
  return { ...figure, detail: `rounds: ${rangeOf(totals.map((total) => total / countedRequests))}` };
}
