// A DNS server with A and AAAA records, whose answers have a TTL of five seconds. Names outside its zone get NXDOMAIN.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { addressBytes } from '#proxy/common/primitives/net/ip.ts';

/** The addresses of each name. Changes apply to the next query. */
export type Zone = Readonly<Record<string, readonly string[]>>;

/** Listens on port 53, so it needs a network namespace. */
export async function startDnsServer(ownAddress: string, zone: Zone): Promise<AsyncDisposable> {
  const dns = createSocket('udp4', (query, { port, address }) => dns.send(answerTo(query, zone), port, address));
  await once(dns.bind(53, ownAddress), 'listening');
  return dns;
}

/** RFC 1035 4.1. */
function answerTo(query: Buffer, zone: Zone): Buffer {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const name = question
    .subarray(1, -5)
    .toString()
    .toLowerCase()
    .replace(/[^\w-]/g, '.');
  const size = question.at(-3) === 1 ? 4 : 16;
  const records = (zone[name] ?? [])
    .filter((address) => address.includes(':') === (size === 16))
    .map((address) =>
      Buffer.of(192, 12, ...question.subarray(-4), 0, 0, 0, 5, 0, size, ...addressBytes(address, size)),
    );
  const header = Buffer.of(
    ...query.subarray(0, 2),
    0x81,
    name in zone ? 0x80 : 0x83,
    0,
    1,
    0,
    records.length,
    0,
    0,
    0,
    0,
  );
  return Buffer.concat([header, question, ...records]);
}
