// The row `mixed`: the varied traffic of a cluster with 300 hosts. One repeated request, as in the other rows, flatters a
// JIT compiler. bench.ts runs this program in a network namespace, and ../README.md has the method.

import { execFile } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { countsOf, settled } from '../compare/checks.ts';
import { type Contestant, startContestant } from '../compare/contestant.ts';
import { atMost, type Figure, noted, quantile, report, shown } from '../figures.ts';
import { Cgroup } from '../overload/cgroup.ts';
import { type Peer, plainTask } from '../peers/peer.ts';
import { anonymousMb, preciseCpuMicros, startPinned } from '../processes.ts';
import { Clients } from './clients.ts';
import { easegressFor } from './easegress.ts';
import { envoyFor } from './envoy.ts';
import { nginxFor } from './nginx.ts';
import type { Stalls } from './probe.ts';
import { makeSites } from './sites.ts';
import { traefikFor } from './traefik.ts';
import { makeVisits } from './visits.ts';

type AtFixedRate = Record<'cpu' | 'p99' | 'memory' | 'rate' | 'stall99' | 'stall999' | 'longestStall', number>;
type Saturated = Record<'capacity' | 'refusals' | 'usedQuota', number>;
type Result = Readonly<AtFixedRate & Saturated>;

if (process.env['EASEGRESS_POD_ADDRESSES'] === undefined) throw new Error('run this with hack/cluster/pod-network.sh');

const { values: flags } = parseArgs({ options: { short: { type: 'boolean' }, peers: { type: 'string' } } });
const isShort = flags.short === true;
/**
 * All gateways get the warm-up that ours needs, so that the same requests are measured for each. Ours collects the garbage
 * of its start after a minute of load. The measurement spans several of the later full collections.
 */
const size = isShort
  ? { teams: 2, visits: 100, rate: 300, warmUpSeconds: 2, seconds: 4, rampSeconds: 2, capacitySeconds: 3 }
  : { teams: 20, visits: 1000, rate: 1000, warmUpSeconds: 70, seconds: 60, rampSeconds: 5, capacitySeconds: 20 };
/** The quota is so small that the clients and the origin, which share one core, can saturate even nginx. */
const saturation = { millicores: 200, openVisits: 150, leastUsedQuota: 95 };

using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'bench-mixed-'));
const dir = scratch.path;
const sites = makeSites(dir, size.teams);
const visits = makeVisits(sites, size.visits);
const upstreamPort = await reservePort();
const originCommand = [process.execPath, path.join(import.meta.dirname, 'origin-server.ts'), String(upstreamPort)];
await using _origin = await startPinned(originCommand, '0', upstreamPort, path.join(dir, 'origin-stderr'));

const results = new Map<string, Result>();
{
  await using own = await easegressFor(sites, dir, upstreamPort);
  results.set(own.name, await measure(own));
}
const peers = [envoyFor(sites), traefikFor(sites), nginxFor(sites)].filter(
  ({ name }) => name === 'envoy' || flags.peers?.split(',').includes(name) !== false,
);
for (const peer of peers) results.set(peer.name, await measure(peer));

const title = `mixed traffic of ${sites.length} hosts`;
report(
  headline('CPU per request', 'cpu', ' µs'),
  headline(`capacity with a CPU quota of ${saturation.millicores}m (more is better)`, 'capacity', ' requests/s'),
  headline('p99', 'p99', ' ms'),
  headline('p99 of the stalls', 'stall99', ' ms'),
  headline('anonymous memory', 'memory', ' MB'),
  compared('p99.9 of the stalls', 'stall999', ' ms'),
  compared('longest stall', 'longestStall', ' ms'),
  ...peers.map(({ name }) => cpuRatio(name)),
  tailRatio(),
  compared('requests', 'rate', '/s'),
  compared('refused visits at capacity', 'refusals', '/s'),
  usedQuota(),
);

async function measure(peer: Peer): Promise<Result> {
  await using group = new Cgroup('cpu');
  await using gateway = await startContestant(group.around(peer), { task: plainTask, dir, upstreamPort, cores: '1' });
  const clients = new Clients(gateway.port);
  await until(`${peer.name} is ready`, () => serves(gateway, clients), 120);
  const atFixedRate = await measureAtFixedRate(gateway, clients);
  group.limitCpu(saturation.millicores);
  const saturated = await measureSaturated(gateway, clients);
  group.limitCpu(null);
  return { ...atFixedRate, ...saturated };
}

/** The load never pauses, because a gateway would collect its garbage in a pause, where that work is not counted. */
async function measureAtFixedRate(gateway: Contestant, clients: Clients): Promise<AtFixedRate> {
  const stop = new AbortController();
  const running = clients.run(visits, size.rate, stop.signal);
  await sleep(1000 * size.warmUpSeconds);
  const [cpuBefore, responsesBefore] = [preciseCpuMicros(gateway.pid), clients.latencies.length];
  const probing = probe(gateway);
  const memory: number[] = [];
  while (memory.length < size.seconds) {
    await sleep(1000);
    memory.push(anonymousMb(gateway.pid));
  }
  const latencies = clients.latencies.slice(responsesBefore);
  const cpu = (preciseCpuMicros(gateway.pid) - cpuBefore) / latencies.length;
  const { p99: stall99, p999: stall999, longest: longestStall, requests: probes } = await probing;
  stop.abort();
  await running;
  await check(gateway, clients, probes);
  const [p99, rate] = [quantile(latencies, 0.99), latencies.length / size.seconds];
  return { cpu, p99, memory: Math.max(...memory), rate, stall99, stall999, longestStall };
}

async function measureSaturated(gateway: Contestant, clients: Clients): Promise<Saturated> {
  const read = () => ({
    ms: performance.now(),
    cpuMicros: preciseCpuMicros(gateway.pid),
    served: clients.latencies.length,
    refused: clients.refusedVisits,
  });
  const stop = new AbortController();
  const running = clients.saturate(visits, saturation.openVisits, stop.signal);
  await sleep(1000 * size.rampSeconds);
  const before = read();
  await sleep(1000 * size.capacitySeconds);
  const after = read();
  stop.abort();
  await running;
  failOnFaults(gateway, clients);
  const perSecond = (key: keyof typeof before): number => (1000 * (after[key] - before[key])) / (after.ms - before.ms);
  const millicores = perSecond('cpuMicros') / 1000;
  return {
    capacity: perSecond('served'),
    refusals: perSecond('refused'),
    usedQuota: (100 * millicores) / saturation.millicores,
  };
}

async function probe({ port }: Contestant): Promise<Stalls> {
  const program = [process.execPath, path.join(import.meta.dirname, 'probe.ts')];
  const args = [String(port), sites[0]?.host ?? '', String(size.seconds)];
  const { stdout } = await promisify(execFile)('chrt', ['--fifo', '20', ...program, ...args]);
  return JSON.parse(stdout);
}

/**
 * Our gateway is ready once it has started, but Traefik opens its port before it has read its routes. This check sends no
 * request, so that it leaves no log line.
 */
async function serves({ peer }: Contestant, clients: Clients): Promise<boolean> {
  if (peer.metrics === true) return true;
  const socket = visits[0] && (await clients.connect(visits[0]).catch(() => undefined));
  socket?.destroy();
  await sleep(2000);
  return socket !== undefined;
}

function failOnFaults({ peer: { name } }: Contestant, { faults }: Clients): void {
  if (faults.length > 0) throw new Error(`${name} failed ${faults.length} visits:\n${faults.slice(0, 10).join('\n')}`);
}

async function check(gateway: Contestant, clients: Clients, probes: number): Promise<void> {
  const { name, metrics } = gateway.peer;
  const { latencies, refusedVisits } = clients;
  failOnFaults(gateway, clients);
  if (refusedVisits > 0) throw new Error(`${name} refused ${refusedVisits} visits`);
  await settled(gateway.logFile);
  const [{ lines, requests }, sent] = [await countsOf(gateway), latencies.length + probes];
  if (lines !== sent) throw new Error(`${name} logged ${lines} lines for ${sent} requests`);
  if (metrics === true && requests !== sent) throw new Error(`${name} counted ${requests} of ${sent} requests`);
}

function valueOf(name: string, key: keyof Result): number {
  return results.get(name)?.[key] ?? Number.NaN;
}

function compared(what: string, key: keyof Result, unit: string): Figure {
  const others = [...results].slice(1).map(([name, result]) => `${name} ${shown(result[key], unit)}`);
  return { ...noted(`${title}: ${what}`, valueOf('easegress', key), unit), detail: others.join('; ') };
}

function headline(what: string, key: keyof Result, unit: string): Figure {
  const values = Object.fromEntries([...results].map(([name, result]) => [name, result[key]]));
  return { ...compared(what, key, unit), headline: { title: what, unit, values } };
}

/** A gateway that leaves some of its quota unused was waiting for the clients, so its capacity is higher than measured. */
function usedQuota(): Figure {
  const { leastUsedQuota } = saturation;
  return {
    ...compared('use of the quota at capacity', 'usedQuota', ' %'),
    target: `≥ ${leastUsedQuota} % for each gateway`,
    isGuard: true,
    passed: results.values().every((result) => result.usedQuota >= leastUsedQuota),
  };
}

/** A short run ends before V8 has optimised our gateway, so it has no target. */
function cpuRatio(name: string): Figure {
  const ratio = valueOf('easegress', 'cpu') / valueOf(name, 'cpu');
  const figure = noted(`${title}: CPU ÷ ${name}`, ratio);
  return isShort || name === 'nginx' ? figure : { ...figure, target: '< 1', passed: ratio < 1 };
}

function tailRatio(): Figure {
  const [what, ratio] = [`${title}: p99 ÷ envoy`, valueOf('easegress', 'p99') / valueOf('envoy', 'p99')];
  return isShort ? noted(what, ratio) : atMost(what, 1.2, ratio);
}
