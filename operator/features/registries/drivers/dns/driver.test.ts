// Failures that real servers do not produce on demand. test/interop/registries has BIND, Consul and CoreDNS.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { encodeName, recordTypes, uint16s } from '#proxy/common/process/dns/messages.ts';
import { reservePort } from '#test/support/ports.ts';
import { followDns } from '#test/support/servers/registries/followed-dns.ts';

const [serverFailure, noSuchName] = [2, 3];
const service = 'stock.test';
const at = (...numbers: number[]): string[] => numbers.map((n) => `10.0.0.${n} 80`);

/** The target `tN.test` has the address 10.0.0.N. As with Consul, a datagram has only three SRV records. */
async function startServer(targets: number[], tcp: 'works' | 'closes' | 'is silent' | 'fails' = 'works') {
  // `added` has the additional records of a response with SRV records.
  const state = { targets, tcp, codes: new Map<number, number | 'silence'>(), added: [] as Buffer[] };
  const respond = (query: Buffer, limit: number): Buffer | null => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const type = question.readUInt16BE(question.length - 4);
    const target = Number(/t(\d+)/i.exec(question.toString('latin1'))?.[1]);
    const code = limit === Infinity && state.tcp === 'fails' ? serverFailure : (state.codes.get(target) ?? 0);
    if (code === 'silence') return null;
    const srv = state.targets.slice(0, limit).map((n) => Buffer.concat([uint16s(0, 1, 80), encodeName(`t${n}.test`)]));
    const data = code === 0 ? (type === recordTypes.srv ? srv : [Buffer.of(10, 0, 0, target)]) : [];
    const records = data.flatMap((bytes) => [uint16s(0xc00c, type, 1, 0, 0, bytes.length), bytes]);
    const added = type === recordTypes.srv ? state.added : [];
    const header = uint16s(0x8500 | code, 1, data.length, 0, added.length);
    return Buffer.concat([query.subarray(0, 2), header, question, ...records, ...added]);
  };
  const port = await reservePort();
  const udp = createSocket('udp4', (query, client) => {
    const response = respond(query, 3);
    if (response !== null) udp.send(response, client.port, client.address);
  });
  const listener = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (query: Buffer) => {
      const response = respond(query.subarray(2), Infinity) ?? Buffer.alloc(0);
      if (state.tcp === 'closes') socket.end();
      else if (state.tcp !== 'is silent') socket.end(Buffer.concat([uint16s(response.length), response]));
    });
  });
  await Promise.all([
    once(udp.bind(port, '127.0.0.1'), 'listening'),
    once(listener.listen(port, '127.0.0.1'), 'listening'),
  ]);
  onTestFinished(() => {
    udp.close();
    listener.close();
  });
  return { state, endpoints: [`127.0.0.1:${port}`] };
}

it.each(['closes', 'is silent', 'fails'] as const)('uses UDP and says so, for as long as TCP %s', async (tcp) => {
  const { state, endpoints } = await startServer([1, 2, 3, 4], tcp);
  const seen = followDns([service], { endpoints, timeout: '1s' });
  await seen.has(at(1, 2, 3));
  await seen.remarks('only responds over UDP');
  state.tcp = 'works';
  await seen.has(at(1, 2, 3, 4));
  await expect.poll(() => seen.watcher.counts().remark).toBe('');
});

it.each([
  ['closes', 'Unreachable', 'over TCP'],
  ['fails', 'BadResponse', 'ESERVFAIL'],
] as const)('keeps the whole list when TCP %s after it has worked', async (tcp, reason, text) => {
  const { state, endpoints } = await startServer([1, 2, 3, 4]);
  const seen = followDns([service], { endpoints });
  await seen.has(at(1, 2, 3, 4));
  state.tcp = tcp;
  await seen.is({ state: 'stale', reason, message: expect.stringContaining(text) });
  Object.assign(state, { tcp: 'works', targets: [1, 2, 3, 4, 5] });
  await seen.has(at(1, 2, 3, 4, 5));
  expect(seen.sizes).toEqual([4, 5]);
});

it.each([serverFailure, 'silence'] as const)('keeps the address of a target whose query gets %s', async (code) => {
  const { state, endpoints } = await startServer([1, 2]);
  const seen = followDns([service], { endpoints, timeout: '1s' });
  await seen.has(at(1, 2));
  state.codes.set(1, code).set(4, code);
  state.targets = [1, 3, 4];
  await seen.has(at(1, 3));
  await seen.remarks('"t1.test" of "stock.test" keeps its last address');
  await seen.remarks('"t4.test" of "stock.test" has no address');
  await seen.is({ state: 'live' });
  state.codes.set(1, noSuchName).delete(4);
  await seen.has(at(3, 4));
});

it.each([
  ['its address twice', recordTypes.a, ['0a000001', '0a000001']],
  ['only its IPv6 address', recordTypes.aaaa, ['fd00'.padEnd(32, '1')]],
])('gives a target its IPv4 address and its whole weight if the server adds %s', async (_, type, addresses) => {
  const { state, endpoints } = await startServer([1]);
  state.added = addresses.map((hex) =>
    Buffer.concat([encodeName('t1.test'), uint16s(type, 1, 0, 0, hex.length / 2), Buffer.from(hex, 'hex')]),
  );
  const seen = followDns([service], { endpoints });
  await seen.is({ state: 'live' });
  expect(seen.instances.get(service)).toMatchObject([{ address: '10.0.0.1', weight: 1 }]);
});

it('refuses a name that DNS cannot hold, and follows the other services', async () => {
  const { endpoints } = await startServer([1]);
  const seen = followDns([service, 'a..test'], { endpoints });
  await seen.has(at(1));
  await seen.is({ reason: 'BadResponse', message: expect.stringContaining('EBADNAME') });
});
