// The rows `overload`, `hanging-backend` and `below-capacity`: what a gateway in a container still serves on its worst
// day, and that ours refuses nothing on an ordinary one. README.md has the method.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { manifest, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { makeCertificate } from '../compare/certificates.ts';
import { type Contestant, startContestant } from '../compare/contestant.ts';
import { startOrigin } from '../compare/origin.ts';
import {
  atMost,
  exactly,
  type Figure,
  median,
  noisyReleaseCheck,
  noted,
  rangeOf,
  type Settings,
  shown,
} from '../figures.ts';
import { easegressOne, easegressTwo, releasedOne } from '../peers/easegress.ts';
import { nginx } from '../peers/nginx.ts';
import { type Peer, plainTask, secondHost } from '../peers/peer.ts';
import { accepts, startPinned } from '../processes.ts';
import { Cgroup } from './cgroup.ts';
import { injectCpuShare, managedEnvoy } from './envoy-manager.ts';
import { atRate, Crowd, newTally, type Tally, visit } from './open-loop.ts';

const mainHost = 'bench.test';
const millicores = 200;
const wholeCore = 1000;
const limitMebibytes = 320;
/** The rest of the limit is for Envoy's code and the kernel's sockets. */
const envoy = managedEnvoy(0.75 * limitMebibytes * 2 ** 20);
const percentGood = ({ good, sent }: Tally): number => (100 * good) / sent;

interface Setup {
  readonly dir: string;
  readonly upstreamPort: number;
  /** The backend of `secondHost`. Default: `upstreamPort`. */
  readonly secondPort?: number;
  readonly cores?: string;
}

async function startGateway(peer: Peer, { dir, upstreamPort, secondPort, cores = '1' }: Setup): Promise<Contestant> {
  const task = { ...plainTask, certificate: makeCertificate(dir), secondPort: secondPort ?? upstreamPort };
  const gateway = await startContestant(peer, { task, dir, upstreamPort, cores });
  await until('it responds', async () => {
    const tally = newTally();
    await once(visit(gateway.port, mainHost, tally, 1000), 'close').catch(() => null);
    return tally.good > 0;
  });
  return gateway;
}

function peersOf(own: Peer, { short }: Settings, names: readonly string[] | undefined): Peer[] {
  return [{ ...own, name: 'easegress' }, ...[nginx, envoy].filter(({ name }) => names?.includes(name) ?? !short)];
}

type Rush = Awaited<ReturnType<typeof rush>>;
/** The rounds of each gateway by its name. Ours is the first. */
type Rushes = ReadonlyMap<string, readonly Rush[]>;

export async function measureOverload(settings: Settings, names?: readonly string[]): Promise<Figure[]> {
  const peers = peersOf(easegressOne, settings, names);
  const whole = await rushInTurn(peers, wholeCore, settings);
  const small = await rushInTurn([...peers, releasedOne], millicores, settings);
  const guard = (what: string, key: keyof Rush): Figure => {
    const of = (name: string): number[] => small.get(name)?.map((round) => round[key]) ?? [];
    const title = `${millicores}m: ${what} in %, beside ${releasedOne.name}`;
    return noisyReleaseCheck(title, of('easegress'), of(releasedOne.name));
  };
  return [
    ...rushFigures(whole, wholeCore),
    ...rushFigures(new Map([...small].filter(([name]) => name !== releasedOne.name)), millicores),
    guard('responses in the rush ÷ capacity', 'during'),
    guard('responses after the rush', 'after'),
    guard('responses of the quiet host', 'quiet'),
  ];
}

async function rushInTurn(peers: readonly Peer[], quota: number, { dir, rounds }: Settings): Promise<Rushes> {
  await using origin = await startOrigin(dir);
  const results = new Map<string, Rush[]>();
  for (let round = 0; round < rounds; round++) {
    for (const peer of peers) {
      const result = await rush(peer, quota, { dir, upstreamPort: origin.port });
      console.error(peer.name, `${quota}m`, JSON.stringify(result));
      results.set(peer.name, [...(results.get(peer.name) ?? []), result]);
    }
  }
  return results;
}

/** Only a whole core has targets. A small quota stops the gateway for most of every 100 ms, so its results vary widely. */
function rushFigures(results: Rushes, quota: number): Figure[] {
  const isWhole = quota === wholeCore;
  const figure = (title: string, key: keyof Rush, unit: string, least?: number): Figure => {
    const [own, ...others] = Array.from(results, ([name, rounds]) => ({ name, values: rounds.map((one) => one[key]) }));
    const detail = others.map(({ name, values }) => `${name} ${shown(median(values), unit)}`).join('; ');
    const ours = own?.values ?? [];
    const verdict = isWhole && least !== undefined && { target: `≥ ${least}${unit}`, passed: median(ours) >= least };
    const what = `${isWhole ? 'a whole core' : `${quota}m`}, ${title}`;
    return { what, value: `${shown(median(ours), unit)} (${rangeOf(ours)})`, detail, ...verdict };
  };
  return [
    figure('capacity over HTTP/2', 'capacity', '/s'),
    figure('three times the capacity: responses within 1 s ÷ capacity', 'during', ' %', 80),
    figure('the same in the first 3 s of that rush', 'onset', ' %'),
    figure('five seconds after that rush: responses within 1 s', 'after', ' %', 99),
    figure('a quiet host during the whole rush: responses within 1 s', 'quiet', ' %', 95),
    isWhole
      ? figure('share of the rush in which the load generator was busy', 'generatorBusy', ' %')
      : figure('new TLS connections at three times the capacity: served within 1 s ÷ capacity', 'storm', ' %'),
  ];
}

async function rush(peer: Peer, quota: number, setup: Setup) {
  // With too few connections, their limit of streams would hold back the rush and so protect the gateway.
  const scale = quota / millicores;
  await using group = new Cgroup('cpu');
  await using gateway = await startGateway(group.around(peer), setup);
  using _unlimited = { [Symbol.dispose]: () => group.limitCpu(null) };
  using crowd = new Crowd(gateway.port, mainHost, { size: 100 * scale });
  using neighbour = new Crowd(gateway.port, secondHost, { size: 2 });
  // In its first half minute, V8 compiles a process and collects the garbage of its start, which lowers the capacity.
  const warmUpSeconds = peer.isCompiled === true ? 1 : 35;
  await Promise.all([crowd.saturate(warmUpSeconds), neighbour.offer(20, warmUpSeconds)]);
  group.limitCpu(quota);
  const capacity = await capacityOf(crowd, 2);
  // Envoy's manager would lower the capacities, so it only learns of the CPU while they are not measured.
  const manage = () => (peer === envoy ? injectCpuShare(gateway, group) : null);
  using inRush = manage();
  await crowd.offer(0.4 * capacity, 2);
  const quiet = neighbour.offer(20, 11);
  const beforeRush = performance.eventLoopUtilization();
  const onset = await crowd.offer(3 * capacity, 3, scale);
  const during = await crowd.offer(3 * capacity, 8, scale);
  const { utilization } = performance.eventLoopUtilization(beforeRush);
  await crowd.offer(0.4 * capacity, 5);
  const after = await crowd.offer(0.4 * capacity, 2);
  await sleep(1000);
  inRush?.[Symbol.dispose]();
  const result = {
    capacity,
    onset: (100 * onset.good) / 3 / capacity,
    during: (100 * during.good) / 8 / capacity,
    after: percentGood(after),
    quiet: percentGood(await quiet),
    generatorBusy: 100 * utilization,
  };
  // A handshake costs the client as much as the gateway, so one core of clients cannot overload a whole core with them.
  if (quota === wholeCore) return { ...result, storm: Number.NaN };
  // The storm must not inherit a backlog from the rush.
  group.limitCpu(null);
  await handshakesPerSecond(gateway.port, 1);
  group.limitCpu(millicores);
  const handshakes = await handshakesPerSecond(gateway.port, 2);
  using _inStorm = manage();
  const visitors = (tally: Tally): void => void visit(gateway.port, mainHost, tally, 1000);
  await atRate(3 * handshakes, 4, visitors);
  const storm = await atRate(3 * handshakes, 4, visitors);
  await sleep(1000);
  return { ...result, handshakes, storm: (100 * storm.good) / 4 / handshakes };
}

/** The best second counts, because a capacity that is measured too low would make the load too easy. */
async function capacityOf(crowd: Crowd, warmUpSeconds: number): Promise<number> {
  await crowd.saturate(warmUpSeconds);
  let best = 0;
  for (let second = 0; second < 4; second++) best = Math.max(best, await crowd.saturate(1));
  if (best === 0) throw new Error('the capacity is unknown, because no response came within a second');
  return best;
}

async function handshakesPerSecond(port: number, seconds: number): Promise<number> {
  const [tally, end] = [newTally(), performance.now() + seconds * 1000];
  const client = async (): Promise<void> => {
    while (performance.now() < end) await once(visit(port, mainHost, tally, 1000), 'close').catch(() => null);
  };
  await Promise.all(Array.from({ length: 8 }, client));
  return tally.good / seconds;
}

export async function measureHangingBackend(settings: Settings, names?: readonly string[]): Promise<Figure[]> {
  const { dir, short } = settings;
  const seconds = short ? 40 : 120;
  await using origin = await startOrigin(dir);
  const secondPort = await reservePort();
  const hang = `require('net').createServer((c) => c.on('error', () => {}).resume()).listen(${secondPort}, '127.0.0.1', 4096)`;
  await using _backend = await startPinned([process.execPath, '-e', hang], '0', secondPort, path.join(dir, 'stderr'));
  const results = [];
  const memory: Figure[] = [];
  for (const peer of peersOf(easegressTwo, settings, names)) {
    await using group = new Cgroup('memory');
    group.limitMemory(limitMebibytes);
    await using gateway = await startGateway(group.around(peer), { dir, upstreamPort: origin.port, secondPort });
    const sockets: Disposable[] = [];
    const [peak, hung, healthy] = await Promise.all([
      peer.metrics === true ? peakMebibytes(gateway, seconds) : 0,
      atRate(200, seconds, (tally) => {
        const socket = visit(gateway.port, secondHost, tally, 65_000);
        sockets.push({ [Symbol.dispose]: () => socket.destroy() });
      }),
      atRate(10, seconds, (tally) => void visit(gateway.port, mainHost, tally, 5000)),
    ]);
    await sleep(5000);
    const atEnd = peer.metrics === true ? await usedMebibytes(gateway) : 0;
    for (const socket of sockets) socket[Symbol.dispose]();
    if (peer.metrics === true) {
      console.error(
        (await metricsOf(gateway)).match(/^easegress_\w*(refused|turned_away|closed_idle)_total.* [1-9]\d*$/gm),
      );
      await sleep(20_000);
      const later = noted('the same: memory 20 s after the clients have left', await usedMebibytes(gateway), ' MiB');
      // A process that only just survives would be killed in another run.
      memory.push(atMost('the same: peak of memory ÷ limit', 90, (100 * peak) / limitMebibytes, ' %'));
      memory.push({ ...later, detail: `${shown(atEnd, ' MiB')} before` });
    }
    results.push({ name: peer.name, kills: group.kills, lost: healthy.sent - healthy.good, sent: healthy.sent });
    console.error(JSON.stringify({ ...results.at(-1), hung, memory }));
  }
  const [own, ...others] = results;
  const title = `a backend hangs for ${seconds} s under 200 requests a second, with a limit of ${limitMebibytes} MiB`;
  const counts = (['kills', 'lost'] as const).map((key) => ({
    ...exactly(
      key === 'kills'
        ? `${title}: processes killed`
        : `the same: requests of another host that are lost, of ${own?.sent}`,
      0,
      own?.[key] ?? Number.NaN,
    ),
    detail: others.map((other) => `${other.name} ${other[key]}`).join('; '),
  }));
  return [...counts, ...memory];
}

/** Empty if the gateway has been killed. */
function metricsOf({ adminPort }: Contestant): Promise<string> {
  return fetch(`http://127.0.0.1:${adminPort}/metrics`).then(
    (response) => response.text(),
    () => '',
  );
}

async function usedMebibytes(gateway: Contestant): Promise<number> {
  return Number(/^easegress_proxy_memory_bytes (\d+)/m.exec(await metricsOf(gateway))?.[1]) / 2 ** 20;
}

async function peakMebibytes(gateway: Contestant, seconds: number): Promise<number> {
  let peak = 0;
  for (const end = performance.now() + seconds * 1000; performance.now() < end; await sleep(1000)) {
    peak = Math.max(peak, await usedMebibytes(gateway));
  }
  return peak;
}

export async function measureBelowCapacity({ dir }: Settings): Promise<Figure[]> {
  await using origin = await startOrigin(dir);
  await using group = new Cgroup('cpu');
  const debugPort = await reservePort();
  const peer = group.around({
    ...easegressOne,
    prepare: (args) => ['env', 'NODE_OPTIONS=--expose-gc', ...easegressOne.prepare(args), `--debug-port=${debugPort}`],
  });
  const setup = { dir, upstreamPort: origin.port, cores: '0,1' };
  // With 400 connections, the requests of a pause do not reach the limit of streams.
  const crowdOf = ({ port }: Contestant): Crowd => new Crowd(port, mainHost, { size: 400, timeoutMs: 30_000 });
  let fullCapacity = 0;
  {
    await using first = await startGateway(peer, setup);
    using crowd = crowdOf(first);
    fullCapacity = await capacityOf(crowd, 6);
  }
  await using gateway = await startGateway(peer, setup);
  using crowd = crowdOf(gateway);
  const figures: Figure[] = [];
  const atHalfLoad = async (what: string, event: () => Promise<unknown>, capacity = fullCapacity): Promise<void> => {
    const stop = new AbortController();
    const offered = crowd.offer(capacity / 2, stop.signal);
    await event();
    await sleep(4000);
    stop.abort();
    const tally = await offered;
    const waiting = tally.sent - tally.good - tally.refused;
    // The next situation must not inherit a backlog.
    await until('all requests have a response', () => crowd.isIdle);
    const served = `${shown(tally.good)} of ${shown(tally.sent)} served`;
    const detail = `${shown(capacity / 2, '/s')}; ${served}, of which ${shown(waiting)} after the load had ended`;
    figures.push({ ...exactly(`requests refused at half the capacity: ${what}`, 0, tally.refused), detail });
  };
  await atHalfLoad('a fresh start', () => sleep(4000));
  await atHalfLoad('a stop of one second', async () => {
    process.kill(gateway.pid, 'SIGSTOP');
    await sleep(1000);
    process.kill(gateway.pid, 'SIGCONT');
  });
  {
    // This situation comes before the new routes, whose garbage would take the whole quota for seconds.
    using _unlimited = { [Symbol.dispose]: () => group.limitCpu(null) };
    group.limitCpu(millicores);
    await atHalfLoad(`a quota of ${millicores}m`, () => sleep(4000), await capacityOf(crowd, 2));
  }
  await atHalfLoad('10,000 new routes', () => addRoutes(gateway, origin.port));
  await atHalfLoad('a full garbage collection', async () =>
    (await fetch(`http://127.0.0.1:${debugPort}/debug/memory`)).text(),
  );
  return figures;
}

/** Each route has its own host and pool, on a new port. Resolves when that port is open. */
async function addRoutes({ logFile }: Contestant, originPort: number): Promise<void> {
  const port = await reservePort();
  const paths = [{ pathPrefix: '/', backendPool: { servers: [{ url: `http://127.0.0.1:${originPort}` }] } }];
  const servers = Array.from({ length: 20 }, (_, index) => {
    const rules = Array.from({ length: 500 }, (__, rule) => ({ host: `h${rule}.s${index}.test`, paths }));
    return server(`many-${index}`, port, [], { rules });
  });
  writeFileSync(path.join(path.dirname(logFile), 'manifests', 'many.yaml'), manifest(...servers));
  for (let waited = 0; !(await accepts(port)); waited++) {
    if (waited === 240) throw new Error('the routes were not applied within two minutes');
    await sleep(500);
  }
}
