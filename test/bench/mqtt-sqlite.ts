// The SQLite store compared with mosquitto with persistence: messages of QoS 1 per second to persistent sessions. Each
// publisher keeps a fixed number unacknowledged. The brokers run on core 1 and take turns; the clients run on core 0.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { generate } from 'mqtt-packet';
import { install, temporaryFolder } from '#test/conformance/tool.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { Clients } from './mqtt-load.ts';
import { accepts, cpuNanos } from './processes.ts';
import { median, report, shown } from './figures.ts';

interface Load {
  readonly publishers: number;
  readonly window: number;
  readonly messages: number;
  /** Whether the rate has a guard. A lone message waits for the disk, which mosquitto does not. */
  readonly isJudged: boolean;
}

const [rounds, subscribers] = [5, 10];
const leastRatio = 0.3;
const rows: Readonly<Record<string, Load>> = {
  '200 publishers, 1 in flight each': { publishers: 200, window: 1, messages: 40_000, isJudged: true },
  '1 publisher, 1 in flight': { publishers: 1, window: 1, messages: 2000, isJudged: false },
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
  const warm = async ({ pid, port }: typeof ours) => {
    const send = await prepare(stack.use(new Clients(port, true)), prefix, load);
    await send();
    return { pid, send, micros: [] as number[], rates: [] as number[] };
  };
  const both = [await warm(ours), await warm(mosquitto)] as const;
  for (let round = 0; round < rounds; round++) {
    for (const { pid, send, micros, rates } of both) {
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
    ...(load.isJudged && { target: `≥ ${leastRatio}`, isGuard: true, passed: ratio >= leastRatio }),
    detail: both
      .map(({ rates, micros }) => `${shown(median(rates))} at ${shown(median(micros), ' µs')} of CPU`)
      .join(' ÷ '),
  });
}

const [programs = ''] = await install('mosquitto');
using folder = temporaryFolder();
await using fleet = new Fleet({ dir: folder.path, threads: 1, core: 1, debug: false });
await using mosquitto = await startMosquitto(programs, folder.path, '1', { persists: true });
execFileSync('taskset', ['-a', '-c', '-p', '0', String(process.pid)]);
const port = await reservePort();
const spec = { address: '127.0.0.1', port, anonymous: true, brokerMode: true, store: { sqlite: {} } };
writeFileSync(path.join(fleet.manifests, 'mqtt.yaml'), manifest(object('MQTTProxy', 'bench', spec)));
await fleet.startOperator();
const ours = { pid: (await fleet.startProxy(1)).pid, port };
await until('the proxy serves MQTT', () => accepts(port));
for (const [index, [title, load]] of Object.entries(rows).entries()) await compare(title, `row${index}`, load);
