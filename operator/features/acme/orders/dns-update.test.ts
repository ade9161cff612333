import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { reservePort } from '#test/support/ports.ts';
import { publishTxtRecord, removeTxtRecord } from './dns-update.ts';

it.each([
  ['adding', publishTxtRecord],
  ['removing', removeTxtRecord],
])('stops %s a record at a silent DNS server when the operator shuts down', async (_, update) => {
  const port = await reservePort();
  const shutdown = new AbortController();
  await using server = createServer((socket) => socket.on('data', () => shutdown.abort(new Error('shutting down'))));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const zone = {
    name: 'rfc2136',
    zone: 'shop.test',
    nsAddress: `127.0.0.1:${port}`,
    keyName: 'acme',
    algorithm: 'hmac-sha256',
    secret: 'YWJj',
    outbound: new Outbound(allowAll),
  } as const;
  await expect(update({ zone, name: '_acme-challenge.shop.test', value: 'proof' }, shutdown.signal)).rejects.toThrow(
    'shutting down',
  );
});
