// Isolated: the test sets the pressure of its thread, on which the gateways of other test files would also act.

import { afterEach, expect, it } from 'vitest';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startTls } from '#test/support/harness/tls-listener.ts';

afterEach(() => void (pressure.memory = null));

it('does not let silent connections keep other clients from a handshake while memory is short', async () => {
  const certificates = { 'c/a': [testAuthority('servers').server('a.test'), 'a.test'] } as const;
  await using harness = await startTls(certificates, { defaultCertificate: 'c/a' });
  await using clients = new AsyncDisposableStack();
  const { port, counters } = harness.listener;
  const silent = Array.from({ length: 128 }, () => clients.use(new RawClient(port)));
  await harness.until(() => counters.accepted === silent.length);
  pressure.memory = { resource: 'memory', leastCalls: 64, isCritical: false, maxHandshakes: silent.length };
  const response = async () => (await askTls({ port })).text;
  await expect.poll(response, { timeout: 8000, interval: 250 }).toContain('HTTP/1.1 200');
  await expect.poll(() => silent.filter(({ ended }) => ended).length).toBe(1);
});
