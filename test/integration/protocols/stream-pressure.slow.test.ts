// Isolated: the test sets the pressure of its thread, on which the gateways of other test files would also act.

import { type AddressInfo, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { clientHello } from '#test/support/clients/client-hello.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { gatewayWith, streamRoute, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort, listen } from '#test/support/ports.ts';

it('keeps a full TLS port for other hosts if one backend holds most connections, and lets a TCP route fill its port', async () => {
  await using open = new AsyncDisposableStack();
  const serve = async (name: string) => {
    const server = open.use(
      createServer((socket) =>
        socket
          .on('error', () => {})
          .resume()
          .write('hello'),
      ),
    );
    await listen(server);
    return streamService(name, (server.address() as AddressInfo).port);
  };
  const [tls, tcp] = [await reservePort(), await reservePort()];
  const objects = manifest(
    gatewayWith([
      { name: 'tls', port: tls, protocol: 'TLS', tls: { mode: 'Passthrough' } },
      { name: 'tcp', port: tcp, protocol: 'TCP' },
    ]),
    streamRoute('TLSRoute', 'busy', 'tls', { to: { busy: 1 }, hostnames: ['busy.test'] }),
    streamRoute('TLSRoute', 'quiet', 'tls', { to: { quiet: 1 }, hostnames: ['quiet.test'] }),
    streamRoute('TCPRoute', 'db', 'tcp', { to: { busy: 1 } }),
    ...(await serve('busy')),
    ...(await serve('quiet')),
  );
  open.use(await startWorld({ manifests: { 'all.yaml': objects } }));
  const isServed = async (port: number, host: string): Promise<boolean> => {
    const client = open.use(new RawClient(port)).send(clientHello(host));
    return client.untilReceived('hello').then(
      () => true,
      () => false,
    );
  };
  for (let count = 0; count < 20; count++) expect(await isServed(tls, 'busy.test')).toBe(true);
  for (const port of [tls, tcp])
    pressure.ports.set(port, { resource: 'connections', leastCalls: 16, isCritical: false });
  await expect.poll(() => isServed(tls, 'busy.test'), { timeout: 10_000 }).toBe(false);
  expect([await isServed(tls, 'quiet.test'), await isServed(tcp, 'busy.test')]).toEqual([true, true]);
});
