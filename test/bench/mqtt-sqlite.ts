// The SQLite store compared with mosquitto with persistence: messages of QoS 1 per second to persistent sessions. Each
// publisher keeps a fixed number unacknowledged. The brokers run on core 1 and take turns; the clients run on core 0.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { generate } from 'mqtt-packet';
import { install, temporaryFolder } from '#test/conformance/tool.ts';
import { cli } from '#test/support/command.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { Clients } from './mqtt-load.ts';
import { accepts, cpuNanos } from './processes.ts';
import { released, releasedCli } from './peers/easegress.ts';
import { median, releaseCheck, report, shown } from './figures.ts';

interface Load {
  readonly publishers: number;
  readonly window: number;
  readonly messages: number;
}

interface Broker {
  readonly pid: number;
  readonly port: number;
}

/** The CPU of single rounds differs by a fifth, which is more than the comparison with the last release allows. */
const rounds = 11;
const subscribers = 10;
const rows: Readonly<Record<string, Load>> = {
  '200 publishers, 1 in flight each': { publishers: 200, window: 1, messages: 40_000 },
  '1 publisher, 1 in flight': { publishers: 1, window: 1, messages: 2000 },
};

/** The returned function sends the messages, and resolves when all are acknowledged and delivered. */
async function prepare(clients: Clients, prefix: string, { publishers, window, messages }: Load) {
  await clients.add(subscribers, 1, (index) => `${prefix}/${index}/+`);
  const sockets = await clients.add(publishers, 0, (index) => `commands/${index}`);
  const senders = new Map(
    sockets.map((socket, index) => {
      const fields = {
        topic: `${prefix}/${index % subscribers}/${index}`,
        payload: 'm'.repeat(64),
        dup: false,
        retain: false,
      };
      return [socket, { packet: generate({ cmd: 'publish', qos: 1, messageId: 1, ...fields }), id: 0 }];
    }),
  );
  return async (): Promise<void> => {
    const expected = clients.received + messages;
    let [unsent, unacknowledged] = [messages, messages];
    const send = (socket: Socket, wanted: number): void => {
      const [sender, count] = [senders.get(socket), Math.min(wanted, unsent)];
      if (sender === undefined || count === 0) return;
      unsent -= count;
      const { length } = sender.packet;
      const packets = Buffer.allocUnsafe(count * length).fill(sender.packet);
      for (let n = 1; n <= count; n++) packets.writeUInt16BE(1 + (sender.id++ % 65_535), n * length - 66);
      socket.write(packets);
    };
    clients.onAcknowledged = (socket, count) => {
      unacknowledged -= count;
      send(socket, count);
    };
    for (const socket of sockets) send(socket, window);
    await until('every message has arrived', () => unacknowledged === 0 && clients.received === expected);
  };
}

async function compare(title: string, prefix: string, load: Load): Promise<void> {
  using stack = new DisposableStack();
  const warm = async ({ pid, port }: Broker) => {
    const send = await prepare(stack.use(new Clients(port, true)), prefix, load);
    await send();
    return { pid, send, micros: [] as number[], rates: [] as number[] };
  };
  const both = [await warm(ours), await warm(mosquitto)] as const;
  const former = await warm(release);
  for (let round = 0; round < rounds; round++) {
    for (const { pid, send, micros, rates } of [...both, former]) {
      const [cpu, began] = [cpuNanos(pid), performance.now()];
      await send();
      micros.push((cpuNanos(pid) - cpu) / 1000 / load.messages);
      rates.push((load.messages * 1000) / (performance.now() - began));
    }
  }
  const ratio = median(both[0].rates) / median(both[1].rates);
  report({
    what: `${title}: messages a second ÷ mosquitto`,
    value: shown(ratio),
    detail: both
      .map(({ rates, micros }) => `${shown(median(rates))} at ${shown(median(micros), ' µs')} of CPU`)
      .join(' ÷ '),
  });
  report(releaseCheck(`${title}: CPU ÷ ${released.name}`, both[0].micros, former.micros));
}

async function startBroker(name: string, command: string): Promise<Broker> {
  const fleet = fleets.use(
    new Fleet({ dir: path.join(folder.path, name), command, threads: 1, core: 1, debug: false }),
  );
  const port = await reservePort();
  const spec = { address: '127.0.0.1', port, anonymous: true, brokerMode: true, store: { sqlite: {} } };
  writeFileSync(path.join(fleet.manifests, 'mqtt.yaml'), manifest(object('MQTTProxy', 'bench', spec)));
  await fleet.startOperator();
  const { pid } = await fleet.startProxy(1);
  await until('the proxy serves MQTT', () => accepts(port));
  return { pid, port };
}

const [programs = ''] = await install('mosquitto');
using folder = temporaryFolder();
await using fleets = new AsyncDisposableStack();
await using mosquitto = await startMosquitto(programs, folder.path, '1', { persists: true });
execFileSync('taskset', ['-a', '-c', '-p', '0', String(process.pid)]);
const [ours, release] = [await startBroker('current', cli), await startBroker('released', releasedCli)];
for (const [index, [title, load]] of Object.entries(rows).entries()) await compare(title, `row${index}`, load);
