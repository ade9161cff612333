// The row `many-sidecars`: one operator with 200 services of five instances, each of which calls ten others. The sidecars are
// simulated: they hold real sessions, acknowledge every change and announce their instances, but serve nothing.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { protocolVersion } from '#proxy/common/contract/messages.ts';
import { instanceTopic, serviceClaimHeader, type InstanceReport } from '#proxy/common/contract/sidecar.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { PushClient, type PushClientOptions } from '#test/support/clients/push-client.ts';
import { until } from '#test/support/until.ts';
import { cpuMicros, peakMb } from './processes.ts';
import { atMost, type Figure, shown } from './figures.ts';
import { writeMesh } from './sidecars.ts';

const serviceCount = 200;
const instanceCount = 5;
const callCount = 10;
const heartbeatMs = 5000;

class Simulated implements AsyncDisposable {
  readonly service: number;
  readonly client: PushClient;
  /** When the last units arrived; 0 = none since it was reset. */
  changedAt = 0;
  state: InstanceReport['state'] = 'alive';
  private readonly port: number;
  private readonly beat = setInterval(() => this.report(), heartbeatMs);

  constructor(service: number, port: number, options: PushClientOptions) {
    this.service = service;
    this.port = port;
    this.client = new PushClient(options);
    this.client.stream.on('data', () => {
      for (const message of this.client.messages.splice(0)) {
        if (message.type === 'commit') this.client.send({ type: 'ack', version: message.version, rejected: [] });
        if (message.type === 'commit' || message.type === 'live') this.changedAt = performance.now();
      }
    });
    this.client.hello({ protocol: protocolVersion });
    this.report();
  }

  report(): void {
    const payload = { ip: '127.0.0.1', port: this.port, labels: {}, state: this.state, intervalMs: heartbeatMs };
    this.client.send({ type: 'report', topic: instanceTopic, payload });
  }

  [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.beat);
    return this.client[Symbol.asyncDispose]();
  }
}

export async function measureManySidecars(dir: string): Promise<Figure[]> {
  await using fleet = new Fleet({ dir, threads: 0, core: 1, debug: false });
  writeMesh(fleet, servicesWith({}));
  const { pid } = await fleet.startOperator();
  const read = (file: string): string => readFileSync(path.join(dir, 'operator', file), 'utf8').trim();
  const [ca, token] = [read('ca.pem'), read('token')];
  await using run = new AsyncDisposableStack();
  const all: Simulated[] = [];
  const atStart = cpuMicros(pid);
  for (let service = 0; service < serviceCount; service++) {
    const headers = { [serviceClaimHeader]: `default/s${service}` };
    for (let n = 0; n < instanceCount; n++) {
      all.push(run.use(new Simulated(service, 20_000 + all.length, { port: fleet.operatorPort, ca, token, headers })));
    }
    await Promise.all(all.slice(-instanceCount).map(({ client }) => client.status));
  }
  await until('all sidecars have their views', () => all.every(({ changedAt }) => changedAt > 0));
  const joinSeconds = (cpuMicros(pid) - atStart) / 1e6;
  await sleep(2000);
  const before = cpuMicros(pid);
  await sleep(heartbeatMs);
  const idleShare = (cpuMicros(pid) - before) / heartbeatMs / 10;

  const callers = all.filter(({ service }) => calledBy(service).includes(0));
  const change = async (title: string, make: () => void): Promise<Figure> => {
    for (const sidecar of all) sidecar.changedAt = 0;
    const from = performance.now();
    make();
    await until('the callers have the change', () => callers.every(({ changedAt }) => changedAt > 0));
    await sleep(1000);
    const ms = Math.max(...callers.map(({ changedAt }) => changedAt)) - from;
    const others = all.filter((one) => one.changedAt > 0 && one.service !== 0 && !callers.includes(one)).length;
    if (others > 0) throw new Error(`${title}: ${others} sidecars that do not call the service got a change`);
    return atMost(`${title}: until its ${callers.length} callers have it`, 1000, ms, ' ms');
  };
  const edited = await change('a new policy of a service', () =>
    writeMesh(fleet, servicesWith({ retry: { maxAttempts: 2 } })),
  );
  const left = await change('an instance leaves', () => {
    for (const sidecar of all.slice(0, 1)) {
      sidecar.state = 'leaving';
      sidecar.report();
    }
  });
  const detail = `${shown(joinSeconds, ' s')} of CPU to connect all; ${shown(idleShare, ' %')} of a core at rest`;
  return [
    { ...atMost('1,000 simulated sidecars: peak of the operator', 1024, peakMb(pid), ' MB'), detail },
    edited,
    left,
  ];
}

function calledBy(service: number): number[] {
  return Array.from({ length: callCount }, (_, n) => (service + n + 1) % serviceCount);
}

/** `resilience` applies to the first service. */
function servicesWith(resilience: object): object[] {
  return Array.from({ length: serviceCount }, (_, service) => ({
    name: `s${service}`,
    calls: calledBy(service).map((called) => `s${called}`),
    ...(service === 0 ? { resilience } : {}),
  }));
}
