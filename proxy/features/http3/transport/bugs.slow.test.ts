// Isolated: the bugs are planted in prototypes.

import { afterAll, expect, it } from 'vitest';
import { logBugsTo } from '#proxy/common/process/contain.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { startHttp3 } from '#test/support/harness/http3-listener.ts';
import { once, plant } from '#test/support/harness/planted-bug.ts';
import { RequestStream } from '../protocol/request-stream.ts';
import { Handshake } from './handshake.ts';

const quic = new RawQuic();
afterAll(() => quic[Symbol.dispose]());

it.each<[string, object, string]>([
  ['a handshake', Handshake.prototype, 'answer'],
  ['reading a request', RequestStream.prototype, 'read'],
  ['writing a response', RequestStream.prototype, 'run'],
])('a bug in %s closes only that connection', async (_, owner, method) => {
  using _bugs = logBugsTo({ error() {} });
  await using server = await startHttp3();
  const dial = () => quic.dial({ address: server.address, name: 'a.test' });
  const statusOn = async (connection: Awaited<ReturnType<typeof dial>>) =>
    responseOf(await quic.ask(connection, get()))[':status'];
  const other = await dial();
  expect(await statusOn(other)).toBe('200');

  using planted = plant(owner, method, once());
  expect(await statusOn(await dial())).not.toBe('200');
  await planted.counted('connection');
  expect(await statusOn(other)).toBe('200');
  await expect.poll(() => server.stat('connections')).toBe(1);
  expect(await server.stat('traps_total')).toBe(0);
});
