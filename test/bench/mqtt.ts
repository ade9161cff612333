// The MQTT broker compared with mosquitto: memory for 10,000 clients, CPU per message, and the latency of HTTP requests
// in the same thread. The brokers run on core 1 and take turns; the clients run on core 0.
//
//   node test/bench/mqtt.ts [--check] [--write] [--rounds 3] [--seconds 2]

import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { install, temporaryFolder } from '#test/conformance/tool.ts';
import { saveBenchResults, measuredOn } from '#test/support/bench-results.ts';
import { Fleet, until } from '#test/support/gateway/fleet.ts';
import { manifest, mock, object, route, server } from '#test/support/fixtures/manifests.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';
import { reservePort } from '#test/support/ports.ts';
import { Clients, prepareTraffic, type Traffic } from './mqtt-load.ts';
import { accepts, cpuNanos, residentMb } from './processes.ts';

interface Contestant {
  readonly pid: number;
  readonly port: number;
}

const { values: flags } = parseArgs({
  options: {
    check: { type: 'boolean' },
    write: { type: 'boolean' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
  },
});
const [rounds, seconds] = [Number(flags.rounds), Number(flags.seconds)];
const bars = { megabytes: 150, cpuRatio: 1.5, addedP99Ms: 2 };
const steady = { publishers: 200, subscribers: 10, toAll: false, perSecond: 20_000 };
const fanOut = { publishers: 1, subscribers: 1000, toAll: true, perSecond: 10 };
const rows: Readonly<Record<string, Traffic>> = {
  '20,000 messages a second, QoS 0': { ...steady, qos: 0 },
  '20,000 messages a second, QoS 1': { ...steady, qos: 1 },
  'one message to 1,000 subscribers, QoS 0': { ...fanOut, qos: 0 },
  'one message to 1,000 subscribers, QoS 1': { ...fanOut, qos: 1 },
};

const lines: string[] = [];
function report(cells: readonly string[], isMet?: boolean): void {
  lines.push(`| ${[...cells, isMet === undefined ? '' : isMet ? 'PASS' : 'FAIL'].join(' | ')} |`);
  console.log(lines.at(-1));
  if (flags.check === true && isMet === false) process.exitCode = 1;
}

function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)] ?? Number.NaN;
}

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
  const [our = 0, their = 0] = both.map(({ micros }) => quantile(micros, 0.5));
  const [ourRate = 0, theirRate = 0] = both.map(({ rates }) => quantile(rates, 0.5));
  const cell = (micros: number, rate: number): string =>
    `${micros.toFixed(1)} µs${rate < 0.9 * traffic.perSecond ? `, at only ${Math.round(rate)} a second` : ''}`;
  const cells = [`${cell(our, ourRate)} (${(our / their).toFixed(2)} ×)`, cell(their, theirRate)];
  const isMet = our <= bars.cpuRatio * their && ourRate >= 0.9 * Math.min(traffic.perSecond, theirRate);
  report([`CPU: ${title}`, `≤ ${bars.cpuRatio} ×`, ...cells], isMet);
  if (traffic.qos > 0) return;
  const p99s: number[] = [];
  for (const { send } of both) p99s.push((await Promise.all([httpP99Ms(2 * seconds), send(2 * seconds)]))[0]);
  const limit = quietP99 + bars.addedP99Ms;
  report(
    [`HTTP's p99: ${title}`, `≤ ${limit.toFixed(1)} ms`, ...p99s.map((ms) => `${ms.toFixed(1)} ms`)],
    (p99s[0] ?? 0) <= limit,
  );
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

const origin = `Measured on ${measuredOn()}; median of ${rounds} rounds of ${seconds} s.\n`;
lines.push(origin, '| figure | bar | gateway | mosquitto | |', '|---|---|---|---|---|');
console.log(lines.join('\n'));
const grown = [await memoryForClients(ours, idle.ours), await memoryForClients(mosquitto, idle.mosquitto)] as const;
report(
  ['memory for 10,000 clients', `≤ ${bars.megabytes} MB`, ...grown.map((mb) => `${mb.toFixed(0)} MB`)],
  grown[0] <= bars.megabytes,
);
await httpP99Ms(2 * seconds);
const quietP99 = await httpP99Ms(2 * seconds);
report(["HTTP's p99 without messages", '', `${quietP99.toFixed(1)} ms`, '']);
for (const [title, traffic] of Object.entries(rows)) await compare(title, traffic);
if (flags.write === true) saveBenchResults('mqtt', lines.join('\n'));
