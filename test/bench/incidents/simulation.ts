// Plays several incidents at the same time behind all gateways, at a fixed rate of requests.

import { execFile, execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { until } from '#test/support/until.ts';
import { startPinned } from '../processes.ts';
import { type Clients, grpcClients, httpClients } from './clients.ts';
import { commands, type Contestant, type Route } from './gateways.ts';
import { startGunicorn } from './gunicorn.ts';
import { Pod } from './pod.ts';
import { lengthOf, ratePerPod, type Scenario, stateOf } from './scenarios.ts';

export interface Trial {
  readonly scenario: Scenario;
  readonly podCount: number;
  readonly round: number;
  readonly contestants: readonly Contestant[];
}

export interface Outcome extends Trial {
  readonly contestant: Contestant;
  /** When each failed request was sent, in seconds since the incident began. */
  readonly failures: number[];
}

interface Lane extends Route, Outcome {
  /** The usual load comes first. */
  readonly loads: readonly [Load, ...Load[]];
  /** Empty if the Pods are real servers. */
  readonly servers: readonly Pod[];
}

/** Requests at a fixed rate. */
interface Load {
  readonly clients: Clients;
  readonly rate: number;
  readonly endsAt: number;
  /** When the next request is due. */
  dueAt: number;
}

/** Seconds of load before the incident. */
const lead = 5;
/** After a longer pause of this process, the overdue requests would arrive as a burst that no incident has. */
const maxPauseSeconds = 1;

const firewall = `table ip incidents {
  set silent { type ipv4_addr; }
  chain input { type filter hook input priority 0; ip daddr @silent drop; ip saddr @silent drop; }
}
flush set ip incidents silent`;

class TooBusy extends Error {}

/** If the machine cannot keep the rate of requests, the trials begin again in two halves, one after the other. */
export async function simulate(trials: readonly Trial[]): Promise<Outcome[]> {
  try {
    return await simulateAtOnce(trials);
  } catch (error) {
    if (!(error instanceof TooBusy) || trials.length === 1) throw error;
    console.error(`${error.message}, so ${trials.length} trials begin again in two halves`);
    const half = Math.ceil(trials.length / 2);
    return [...(await simulate(trials.slice(0, half))), ...(await simulate(trials.slice(half)))];
  }
}

async function simulateAtOnce(trials: readonly Trial[]): Promise<Outcome[]> {
  if (process.env['EASEGRESS_POD_ADDRESSES'] === undefined)
    throw new Error('run this through hack/cluster/pod-network.sh, because it changes the firewall');
  execFileSync('nft', [firewall]);
  await using parts = new AsyncDisposableStack();
  let beginsAt = 0;
  const elapsed = (): number => (performance.now() - beginsAt) / 1000;
  const pairs = trials.flatMap((trial) => trial.contestants.map((contestant) => ({ ...trial, contestant })));
  const lanes = pairs.map((pair, n): Lane => {
    const { scenario, podCount } = pair;
    const [network, port] = [`127.${1 + (n >> 8)}.${n & 255}`, 10_000 + n];
    const start = (address: string): Pod => parts.use(new Pod(address, scenario, elapsed));
    const pods = Array.from({ length: podCount }, (_, index) => `${network}.${100 + index}`);
    const servers = scenario.gunicorn === undefined ? pods.map(start) : [];
    const route = { name: `shop${n}`, port, pods, standby: start(`${network}.1`).address };
    return { ...pair, ...route, servers, loads: loadsOf(pair, port), failures: [] };
  });
  for (const { scenario, pods } of lanes) {
    const { gunicorn } = scenario;
    if (gunicorn !== undefined)
      await Promise.all(pods.map(async (pod) => parts.use(await startGunicorn(pod, gunicorn))));
  }
  await startGateways(lanes, parts);
  await Promise.all(
    lanes.map(({ contestant, scenario, loads }) =>
      until(`${contestant.name} serves before "${scenario.title}"`, () => loads[0].clients.send()),
    ),
  );
  beginsAt = performance.now() + 1000 * lead;
  await play(lanes, elapsed);
  return lanes;
}

function loadsOf({ scenario, podCount, round: seed }: Trial, port: number): Lane['loads'] {
  const { patience = 5, slowRequests: slow, duration } = scenario;
  const clients = (scenario.isGrpc ? grpcClients : httpClients)(port, 1000 * patience, { seed, path: '/' });
  const usual = { clients, rate: ratePerPod * podCount, dueAt: -lead, endsAt: lengthOf(scenario) };
  if (slow === undefined) return [usual];
  const slowClients = httpClients(port, 1000 * slow.patience, { seed, path: `/?${slow.responseTime}` });
  return [usual, { clients: slowClients, rate: slow.rate * podCount, dueAt: 0, endsAt: duration }];
}

async function startGateways(routes: readonly Route[], parts: AsyncDisposableStack): Promise<void> {
  const dir = parts.use(mkdtempDisposableSync(path.join(tmpdir(), 'incidents-'))).path;
  const write = (name: string, text: string): string => {
    writeFileSync(path.join(dir, name), text);
    return path.join(dir, name);
  };
  for (const [gateway, own] of Map.groupBy(routes, ({ contestant }) => contestant.gateway)) {
    parts.use(await startPinned(commands[gateway](own, write), '0,1', own[0]?.port ?? 0, write(`${gateway}.log`, '')));
  }
}

async function play(lanes: readonly Lane[], elapsed: () => number): Promise<void> {
  const end = Math.max(...lanes.map(({ scenario }) => lengthOf(scenario)));
  let running = 0;
  const send = async ({ clients, dueAt }: Load, failures: number[]): Promise<void> => {
    running++;
    if (!(await clients.send())) failures.push(dueAt);
    running--;
  };
  for (let now = elapsed(); now < end; now = elapsed()) {
    updatePods(lanes, now);
    for (const { loads, failures } of lanes) {
      for (const load of loads)
        for (; load.dueAt < Math.min(now, load.endsAt); load.dueAt += 1 / load.rate) void send(load, failures);
    }
    await sleep(25);
    if (elapsed() - now > maxPauseSeconds) throw new TooBusy('the machine is too busy to keep the rate of requests');
  }
  await until('all requests have ended', () => running === 0);
}

function updatePods(lanes: readonly Lane[], elapsed: number): void {
  const changes: string[] = [];
  for (const { scenario, servers } of lanes) {
    for (const [index, pod] of servers.entries()) {
      const state = stateOf(scenario, { index, count: servers.length }, elapsed);
      if (state.dropsPackets !== pod.state.dropsPackets)
        changes.push(`${state.dropsPackets ? 'add' : 'delete'} element ip incidents silent { ${pod.address} }`);
      pod.enter(state);
    }
  }
  // The load must not wait for the command. If the command fails, the unhandled rejection ends the program.
  if (changes.length > 0) void promisify(execFile)('nft', [changes.join('; ')]);
}
