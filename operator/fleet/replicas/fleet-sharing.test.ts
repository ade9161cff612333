// Reports of proxies are merged by the leader and returned to all proxies. The tests run two operators, one of which
// leads, and two proxies over real sockets.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { isLinux } from '#test/support/platform.ts';
import { openAuthority } from '#operator/fleet/identity/authority.ts';
import { fleetIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { systemClock, type Clock } from '#proxy/common/process/clock.ts';
import { Fleet } from '#proxy/runtime/main/fleet/fleet.ts';
import { LiveStates } from '#proxy/runtime/main/fleet/live-states.ts';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { silent, sourceFor } from '#test/support/gateway/push-operator.ts';
import { peerToken, startReplicas, type Replica } from '#test/support/gateway/peer-replicas.ts';
import { until } from '#test/support/until.ts';
import { registerFleetMetrics } from './fleet-metrics.ts';
import { describeStates } from './fleet-states.ts';

/** Speeds up the rounds. The connect timeout of peers has the same length, so a round must outlast a TLS handshake. */
const clock: Clock = {
  now: () => systemClock.now(),
  timer: (ms, run) => systemClock.timer(ms === fleetIntervalMs ? 250 : ms, run),
};

class Proxy extends FakeSink {
  readonly fleet = new Fleet(clock);
  load: Readonly<Record<string, number>>;

  constructor(load: Readonly<Record<string, number>>) {
    super();
    this.load = load;
    this.fleet.reports('requests', () => this.load);
  }

  get received(): unknown {
    return this.fleet.state('requests')?.values;
  }
}

async function world(run: AsyncDisposableStack) {
  const dir = await mkdtemp(join(tmpdir(), 'easegress-sharing-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const authority = await openAuthority(dir);
  const replicas = (await startReplicas(run, authority, { count: 2, clock })) as [Replica, Replica];
  const connect = async (proxy: Proxy, { host, port }: Replica) => {
    run.use(proxy.fleet);
    const source = run.use(
      sourceFor(
        { port, ca: authority.certificate },
        { addresses: [`${host}:${port}`], readToken: () => Promise.resolve(peerToken) },
      ),
    );
    await source.start(proxy);
    return source;
  };
  const lead = (leader: Replica): void => {
    for (const each of replicas) each.election.decide(leader.identity, each.identity);
  };
  return { replicas, connect, lead };
}

it.runIf(isLinux)(
  'merged reports are the same at every proxy, whichever operator it is connected to, and survive silence',
  async () => {
    await using run = new AsyncDisposableStack();
    const { replicas, connect, lead } = await world(run);
    const [leader, follower] = replicas;
    const [p, q] = [new Proxy({ web: 1, api: 10 }), new Proxy({ web: 2 })];
    lead(leader);
    await connect(p, leader);
    const source = await connect(q, follower);
    const sum = { web: 3, api: 10 };
    for (const proxy of [p, q]) await until('it has heard of both', () => same(proxy.received, sum));
    expect(q.fleet.state('requests')?.proxies).toBe(2);

    const metrics = createMetrics(silent);
    registerFleetMetrics(metrics, leader.peers.fleet, leader.election);
    const page = await metrics.render();
    expect(page).toContain('easegress_operator_fleet_requests{listener="web"} 3');
    expect(page).toContain('easegress_operator_fleet_reporting{topic="requests"} 2');
    expect(page).toContain('easegress_operator_fleet_keys_dropped{topic="requests"} 0');

    q.load = { web: 5 };
    await until('the change has come to the other one', () => same(p.received, { web: 6, api: 10 }));

    // The other operator takes the lead, and the previous leader reports to it.
    lead(follower);
    p.load = { web: 7 };
    await until('the new leader merges', () => same(q.received, { web: 12 }));

    // Without a leader, the last values received are kept.
    for (const each of replicas) each.election.decide('', each.identity);
    await source[Symbol.asyncDispose]();
    p.load = { web: 100 };
    await until('many rounds have gone by', () => (p.fleet.state('requests')?.ageMs ?? 0) > 1_000);
    expect([p.received, q.received]).toEqual([{ web: 12 }, { web: 12 }]);
  },
);

it.runIf(isLinux)('shows the live states of all proxies at every replica, and sends them to no proxy', async () => {
  await using run = new AsyncDisposableStack();
  const { replicas, connect, lead } = await world(run);
  const open = { unit: 'u', kind: 'breaker', subject: 'circuit breaker', state: 'open', degraded: true, reason: '' };
  const states = new LiveStates({
    proxy: () => 'edge-1',
    ofThreads: () => Promise.resolve([open]),
    unit: () => undefined,
  });
  const [p, q] = [new Proxy({}), new Proxy({})];
  for (const { fleet } of [p, q]) fleet.reports('states', () => states.part());
  lead(replicas[0]);
  await connect(p, replicas[0]);
  await connect(q, replicas[1]);
  for (const { sessions, peers } of replicas) {
    await until('it knows both', async () => (await describeStates(sessions, peers.fleet)).proxies === 2);
    expect((await describeStates(sessions, peers.fleet)).states).toMatchObject([{ ...open, proxies: 2 }]);
  }
  expect(p.fleet.state('states')).toBeNull();
});

function same(a: unknown, b: unknown): boolean {
  return (
    JSON.stringify(a, Object.keys((a ?? {}) as object).toSorted()) ===
    JSON.stringify(b, Object.keys(b as object).toSorted())
  );
}
