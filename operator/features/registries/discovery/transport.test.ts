import { expect, it } from 'vitest';
import { serviceRegistrySchema } from '../resources/service-registry.ts';
import { startJsonServer } from '#test/support/servers/registries/json-server.ts';
import { Transport } from './transport.ts';

it('starts with the next address of a name after each failure', async () => {
  await using server = await startJsonServer(() => ({}));
  const spec = serviceRegistrySchema.parse({ type: 'consul', endpoints: [`cluster.test:${server.port}`] });
  // Two spellings of the server's address, which a socket can distinguish.
  const lookup = () => Promise.resolve([{ address: '127.0.0.1' }, { address: '::ffff:127.0.0.1' }]);
  const used: unknown[] = [];
  for (const turn of [0, 1, 2]) {
    const closed = new AbortController();
    const transport = new Transport({ spec, credentials: {}, turn, allows: () => true, signal: closed.signal, lookup });
    used.push((await transport.connect()).remoteFamily);
    closed.abort();
  }
  expect(used).toEqual(['IPv4', 'IPv6', 'IPv4']);
});
