// MQTT 3.1.1 clients for the bench. They write prepared bytes and only count what they read, so that one core can
// load a broker on the other.

import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { generate } from 'mqtt-packet';
import { until } from '#test/support/until.ts';

export interface Traffic {
  readonly qos: 0 | 1;
  readonly publishers: number;
  readonly subscribers: number;
  /** Whether each message goes to all subscribers, or to one of them. */
  readonly toAll: boolean;
  readonly perSecond: number;
}

const packetType = { publish: 3, puback: 4, suback: 9 };
const readBuffer = Buffer.allocUnsafe(65_536);
let clientCount = 0;

export class Clients implements Disposable {
  /** The total number of messages that the clients have received. */
  received = 0;
  closed = 0;
  /** Called with the number of PUBACKs in each read. */
  onAcknowledged: ((socket: Socket, count: number) => void) | undefined;
  private readonly sockets: Socket[] = [];
  private readonly port: number;
  private readonly isPersistent: boolean;

  constructor(port: number, isPersistent = false) {
    this.isPersistent = isPersistent;
    this.port = port;
  }

  /** Connects clients that each subscribe to one filter. */
  async add(count: number, qos: 0 | 1, filterOf: (index: number) => string): Promise<Socket[]> {
    const added: Socket[] = [];
    // Batches stay below mosquitto's listen backlog of 100.
    while (added.length < count) {
      const length = Math.min(50, count - added.length);
      added.push(...(await Promise.all(Array.from({ length }, (_, n) => this.open(filterOf(added.length + n), qos)))));
    }
    return added;
  }

  [Symbol.dispose](): void {
    for (const socket of this.sockets) socket.resetAndDestroy();
  }

  private open(topic: string, qos: 0 | 1): Promise<Socket> {
    const { promise, resolve, reject } = Promise.withResolvers<Socket>();
    const id = clientCount++;
    let rest = Buffer.alloc(0);
    // Every packet of the bench is shorter than 128 bytes, so its length is one byte.
    const callback = (size: number): boolean => {
      const data =
        rest.length === 0 ? readBuffer.subarray(0, size) : Buffer.concat([rest, readBuffer.subarray(0, size)]);
      const acknowledgements: number[] = [];
      let [at, acknowledged] = [0, 0];
      for (
        ;
        at + 2 <= data.length && at + 2 + data.readUInt8(at + 1) <= data.length;
        at += 2 + data.readUInt8(at + 1)
      ) {
        const type = data.readUInt8(at) >> 4;
        if (type === packetType.suback) resolve(socket);
        if (type === packetType.puback) acknowledged++;
        if (type !== packetType.publish) continue;
        this.received++;
        const idAt = at + 4 + data.readUInt16BE(at + 2);
        if (qos === 1) acknowledgements.push(0x40, 2, data.readUInt8(idAt), data.readUInt8(idAt + 1));
      }
      rest = Buffer.from(data.subarray(at));
      if (acknowledgements.length > 0) socket.write(Buffer.from(acknowledgements));
      if (acknowledged > 0) this.onAcknowledged?.(socket, acknowledged);
      return true;
    };
    // Several source addresses keep the clients below the limit for each address.
    const addresses = { host: '127.0.0.1', port: this.port, localAddress: `127.0.1.${1 + (id % 250)}` };
    const socket = connect({ ...addresses, noDelay: true, onread: { buffer: readBuffer, callback } });
    this.sockets.push(socket);
    socket.on('error', reject).on('close', () => {
      this.closed++;
      reject(new Error('the broker closed a connection'));
    });
    const hello = generate({ cmd: 'connect', clientId: `device-${id}`, keepalive: 300, clean: !this.isPersistent });
    socket.write(Buffer.concat([hello, generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos }] })]));
    return promise;
  }
}

/**
 * Connects the clients. The returned function sends the traffic for some seconds, and rejects unless all of it arrives.
 */
export async function prepareTraffic(clients: Clients, traffic: Traffic): Promise<(seconds: number) => Promise<void>> {
  const { qos, publishers, subscribers, toAll, perSecond } = traffic;
  const group = (index: number): string => `sensors/${toAll ? 'all' : index % subscribers}`;
  await clients.add(subscribers, qos, (index) => `${group(index)}/+`);
  const senders = (await clients.add(publishers, 0, (index) => `commands/${index}`)).map((socket, index) => {
    const fields = { topic: `${group(index)}/${index}`, payload: 'm'.repeat(64), qos, dup: false, retain: false };
    return { socket, packet: generate({ cmd: 'publish', messageId: 1, ...fields }), id: 0 };
  });
  return async (seconds) => {
    const total = perSecond * seconds;
    const expected = clients.received + total * (toAll ? subscribers : 1);
    const began = performance.now();
    for (let sent = 0; sent < total; await sleep(1)) {
      const due = Math.min(total, ((performance.now() - began) * perSecond) / 1000, sent + publishers);
      for (; sent < due; sent++) {
        const sender = senders[sent % publishers];
        if (sender === undefined) continue;
        const packet = Buffer.from(sender.packet);
        if (qos === 1) packet.writeUInt16BE(1 + (sender.id++ % 65_535), packet.length - 66);
        sender.socket.write(packet);
      }
    }
    await until('every message has arrived', () => clients.received === expected, 20);
  };
}
