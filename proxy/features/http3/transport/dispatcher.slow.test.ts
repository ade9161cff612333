// Connections of quic-go whose UDP flow moves from one proxy to another.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Draw } from '#test/conformance/http/draw.ts';
import { startQuicFuzzer } from '#test/stress/fuzz/quic.ts';
import { frame, get, headers, pseudo, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { answer } from '#test/support/harness/http1-harness.ts';
import { type Http3Listener, startHttp3 } from '#test/support/harness/http3-listener.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';
import { kinds, releaseNotice, wrap } from './peer-packets.ts';

const quic = new RawQuic();
afterAll(() => quic[Symbol.dispose]());

function handler(exchange: Exchange): void {
  const ok = { status: 200, reason: '', headers: new HeaderList() };
  if (exchange.body !== null)
    readWhole(exchange.body, 1e7, (_error, data) => exchange.respond(ok, new BufferBody(data)));
  else if (exchange.head.target !== '/later') answer(exchange, exchange.peer.address);
}

/** A connection to the first of two proxies, and the last packet that its client has sent. */
async function connected(stateDir = '') {
  await using parts = new AsyncDisposableStack();
  const fleet = new Set<DataThread>();
  const owner = parts.use(await startHttp3({ handler, fleet, stateDir }));
  const other = parts.use(await startHttp3({ handler, fleet }));
  // A report at the start only reaches the proxies that run already. This one repeats that of the first.
  owner.report();
  const seen = { packet: Buffer.alloc(0) as Buffer };
  const loses = (_bytes: number, direction: string, datagram: Buffer): boolean => {
    if (direction === 'toServer') seen.packet = datagram;
    return false;
  };
  const network = parts.use(await startUdpPath(owner.listener.port, { loses }));
  const connection = await quic.dial({ address: network.address, name: 'a.test' });
  const body = async () => responseOf(await quic.ask(connection, get()))['body'];
  await body();
  await body();
  const kept = parts.move();
  return { fleet, owner, other, network, connection, body, seen, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

it('serves a moved connection through the other proxy, with the address of its client, and lets it move back', async () => {
  await using world = await connected();
  const { owner, other, network, connection, body } = world;
  network.moveTo(other.listener.port);
  const upload = Buffer.concat([headers(...pseudo('POST')), frame(0, Buffer.alloc(1_000_000, 'x'))]);
  expect(responseOf(await quic.ask(connection, upload))['body']).toHaveLength(1_000_000);
  await expect.poll(() => owner.stat('migrations_total')).toBe(1);
  expect(await body()).toBe('127.0.0.1');
  network.moveTo(owner.listener.port);
  expect(await body()).toBe('127.0.0.1');
  expect([other.exchanges.length, await other.stat('resets_total')]).toEqual([0, 0]);
});

it('finishes a request of a stopping proxy after its flow has moved', async () => {
  await using world = await connected();
  const { owner, other, network, connection } = world;
  const response = quic.ask(connection, get('/later'));
  await owner.until(() => owner.exchanges.length === 3);
  network.moveTo(other.listener.port);
  const stopped = owner.shutDown();
  answer(owner.exchanges[2] as Exchange, 'late');
  // Any packet of the client shows the new path. Browsers send one to keep the connection alive.
  await quic.send(connection, get());
  expect(responseOf(await response)['body']).toBe('late');
  await stopped;
});

it('resets the connections of a proxy that has stopped, which never uses that secret again', async () => {
  using state = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-quic-'));
  await using world = await connected(state.path);
  const { fleet, owner, other, network, connection } = world;
  network.moveTo(null);
  // Without an operator, the secret can only arrive directly.
  fleet.clear();
  await owner.shutDown(0);
  expect(existsSync(path.join(state.path, 'quic-secret'))).toBe(false);
  // This proxy starts later, so it learns the secret from the other one.
  await using late = await startHttp3({ fleet: fleet.add(other.thread) });
  network.moveTo(late.listener.port);
  const response = quic.ask(connection, get());
  await expect.poll(() => (other.report(), late.stat('resets_total'))).toBeGreaterThan(0);
  expect((await response).error).toBe('stateless reset');
});

it('relays no response that is signed with a released secret, which anyone may know', async () => {
  await using world = await connected();
  const { owner, other, seen } = world;
  const [reported = ''] = Object.keys(owner.report());
  const keys = Buffer.from(reported.replace('port ', ''), 'base64url');
  await using target = createSocket('udp4').bind(0, '127.0.0.1');
  await once(target, 'listening');
  const received: string[] = [];
  target.on('message', (data) => received.push(data.toString()));
  const client = { host: '127.0.0.1', port: target.address().port };
  const send = (datagram: Buffer) => target.send(datagram, other.listener.port, '127.0.0.1');
  const relay = (text: string) =>
    send(wrap(kinds.toClient, keys, { client, localHost: '127.0.0.1', relayPort: 1 }, Buffer.from(text)));
  relay('before');
  await expect.poll(() => received).toEqual(['before']);
  await owner.shutDown(0);
  relay('after');
  // The proxy responds to this packet with a reset, which shows that the datagram before it has been handled.
  send(seen.packet);
  await expect.poll(() => received.length).toBeGreaterThan(1);
  expect(received).not.toContain('after');
});

it('never answers a copy of a packet of a live connection, even if its proxy is unreachable', async () => {
  await using world = await connected();
  const { fleet, owner, other, body, seen } = world;
  await using stranger = await startHttp3();
  await using observer = createSocket('udp4').bind(0, '127.0.0.1');
  await once(observer, 'listening');
  const replies: Buffer[] = [];
  observer.on('message', (data) => replies.push(data));
  const claimed = {
    client: { host: '127.0.0.1', port: observer.address().port },
    localHost: '127.0.0.1',
    relayPort: observer.address().port,
  };
  const damaged = Buffer.concat([seen.packet.subarray(0, 13), Buffer.alloc(60)]);
  const forged = [
    releaseNotice(Buffer.alloc(32)),
    ...[kinds.toOwner, kinds.toClient].map((kind) => wrap(kind, Buffer.alloc(32), claimed, damaged)),
  ];
  const sendAll = async (servers: readonly Http3Listener[]) => {
    for (const { listener } of servers)
      for (const datagram of [...forged, seen.packet, damaged]) observer.send(datagram, listener.port, '127.0.0.1');
    expect(await body()).toBe('127.0.0.1');
  };
  await sendAll([owner, other, stranger]);
  await expect.poll(() => other.stat('relayed_total')).toBe(2);
  // The other proxy now has a wrong address of the owner, and gets no answer from there.
  await using silent = createSocket('udp4').bind(0, '127.0.0.1');
  await once(silent, 'listening');
  fleet.delete(other.thread);
  const moved = Object.keys(owner.report()).map((key) => [
    key,
    { value: `127.0.0.1:${silent.address().port}`, ageMs: 0 },
  ]);
  other.thread.receive('quic', Object.fromEntries(moved));
  await Promise.all([once(silent, 'message'), sendAll([other])]);
  expect(await Promise.all([owner, other, stranger].map((each) => each.stat('resets_total')))).toEqual([0, 0, 0]);
  expect(replies).toEqual([]);
});

it('survives mutated datagrams', async () => {
  await using fuzzer = await startQuicFuzzer();
  const draw = new Draw(20261230);
  for (let round = 0; round < 6; round++) expect(await fuzzer.tryDatagrams(draw, 500)).toBe('');
});
