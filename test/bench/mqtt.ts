// The MQTT broker compared with mosquitto: memory for 10,000 clients, CPU per message, and the latency of HTTP requests
// in the same thread. The brokers run on core 1 and take turns; the clients run on core 0.

import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { install, temporaryFolder } from '#test/conformance/tool.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { manifest, mock, object, route, server } from '#test/support/fixtures/manifests.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { Clients, prepareTraffic, type Traffic } from './mqtt-load.ts';
import { accepts, cpuNanos, residentMb } from './processes.ts';
import { atMost, median, quantile, ratioOf, report, shown } from './figures.ts';

interface Contestant {
  readonly pid: number;
  readonly port: number;
}

const [rounds, seconds] = [3, 2];
const steady = { publishers: 200, subscribers: 10, toAll: false, perSecond: 20_000 };
const fanOut = { publishers: 1, subscribers: 1000, toAll: true, perSecond: 10 };
const rows: Readonly<Record<string, Traffic>> = {
  '20,000 messages a second, QoS 0': { ...steady, qos: 0 },
  '20,000 messages a second, QoS 1': { ...steady, qos: 1 },
  'one message to 1,000 subscribers, QoS 1': { ...fanOut, qos: 1 },
};

async function memoryForClients({ pid, port }: Contestant, idleMb: number): Promise<number> {
  using clients = new Clients(port);
  await clients.add(10_000, 1, (index) => `devices/${index}/commands/#`);
  await sleep(1000);
  if (clients.closed > 0) throw new Error(`${clients.closed} clients were disconnected`);
  return residentMb(pid) - idleMb;
}

/**
 * Sends 500 requests a second from a process that has priority over the MQTT clients on its core, if the user may set
 * that priority.
 */
async function httpP99Ms(forSeconds: number): Promise<number> {
  const log = path.join(folder.path, 'latencies');
  rmSync(log, { force: true });
  const load = ['--h1', '-c', '1', '--rps', '500', '-D', String(forSeconds), '--log-file', log];
  await promisify(execFile)('nice', ['-n', '-20', 'h2load', ...load, `http://127.0.0.1:${httpPort}/`]);
  const requests = readFileSync(log, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  if (requests.some(([, status]) => status !== '200')) throw new Error('an HTTP request failed');
  return quantile(
    requests.map(([, , micros]) => Number(micros) / 1000),
    0.99,
  );
}

async function compare(title: string, traffic: Traffic): Promise<void> {
  using stack = new DisposableStack();
  const prepare = async ({ pid, port }: Contestant) => {
    const send = await prepareTraffic(stack.use(new Clients(port)), traffic);
    await send(1);
    return { pid, send, micros: [] as number[], rates: [] as number[] };
  };
  const both = [await prepare(ours), await prepare(mosquitto)] as const;
  const count = traffic.perSecond * seconds;
  for (let round = 0; round < rounds; round++) {
    for (const { pid, send, micros, rates } of both) {
      const [cpu, began] = [cpuNanos(pid), performance.now()];
      await send(seconds);
      micros.push((cpuNanos(pid) - cpu) / 1000 / count);
      rates.push((count * 1000) / (performance.now() - began));
    }
  }
  const [our, their] = both;
  const cell = ({ micros, rates }: typeof our): string =>
    shown(median(micros), ' µs') +
    (median(rates) < 0.9 * traffic.perSecond ? ` at only ${shown(median(rates))} a second` : '');
  report({
    ...ratioOf(`${title}: CPU ÷ mosquitto`, 1.5, our.micros, their.micros),
    detail: `${cell(our)} ÷ ${cell(their)}`,
  });
  if (traffic.qos > 0) return;
  // One stall of the machine decides the p99 of a round, so the median of several rounds counts.
  const riseBeside = async ({ send }: typeof our): Promise<number> => {
    const p99s: number[] = [];
    while (p99s.length < rounds) p99s.push((await Promise.all([httpP99Ms(2 * seconds), send(2 * seconds)]))[0]);
    return median(p99s) - quietP99;
  };
  const [added, besideMosquitto] = [await riseBeside(our), await riseBeside(their)];
  report({
    // The rise is about 1 ms in some runs and almost 6 ms in others. The guard is set from the higher value.
    ...atMost("the same: rise of HTTP's p99", { guard: 8.7 }, added, ' ms'),
    detail: `beside mosquitto ${shown(besideMosquitto, ' ms')}`,
  });
}

const [programs = ''] = await install('mosquitto');
using folder = temporaryFolder();
await using fleet = new Fleet({ dir: folder.path, threads: 1, core: 1, debug: false });
await using mosquitto = await startMosquitto(programs, folder.path, '1');
execFileSync('taskset', ['-a', '-c', '-p', '0', String(process.pid)]);
const [httpPort, mqttPort] = [await reservePort(), await reservePort()];
writeFileSync(
  path.join(fleet.manifests, 'web.yaml'),
  manifest(server('web', httpPort, [route('/', 'ok')]), mock('ok', 'ok')),
);
await fleet.startOperator();
const ours = { pid: (await fleet.startProxy(1)).pid, port: mqttPort };
await until('the proxy serves HTTP', () => accepts(httpPort));
// The idle proxy has not loaded the broker yet.
const idle = { ours: residentMb(ours.pid), mosquitto: residentMb(mosquitto.pid) };
const spec = { address: '127.0.0.1', port: mqttPort, anonymous: true, brokerMode: true };
writeFileSync(path.join(fleet.manifests, 'mqtt.yaml'), manifest(object('MQTTProxy', 'bench', spec)));
await until('the proxy serves MQTT', () => accepts(mqttPort));

const grown = [await memoryForClients(ours, idle.ours), await memoryForClients(mosquitto, idle.mosquitto)] as const;
report({ ...atMost('memory for 10,000 clients', 150, grown[0], ' MB'), detail: `mosquitto ${shown(grown[1], ' MB')}` });
await httpP99Ms(2 * seconds);
const quietP99 = await httpP99Ms(2 * seconds);
for (const [title, traffic] of Object.entries(rows)) await compare(title, traffic);
