import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';

it('uses TLS to endpoints if the pool requires it, and gives up after its connect timeout', async () => {
  await using origin = await startRawOrigin(() => {});
  using upstreams = new TestUpstreams();
  const upstream = upstreams.create(
    upstreamContentOf({ content: { endpoints: 'e', endpointScheme: 'https', connectTimeout: 200 } }),
  );
  upstream.setEndpoints({
    scheme: 'http',
    addresses: [{ ip: '127.0.0.1', port: origin.port, ready: true, terminating: false }],
  });
  const asked = ask(upstream);
  await origin.waitForConnections(1);
  await origin.connections[0]?.until(({ received }) => received !== '');
  upstreams.clock.advance(200);
  expect((await asked).failure?.message).toBe('no TLS handshake within 200 ms');
});

it.each([
  [1000, 'UpstreamTimeout'],
  [60_000, undefined],
  [0, undefined],
])('prefers an idle timeout of %i ms to that of the proxy', async (idleTimeout, code) => {
  await using origin = await startRawOrigin((connection) =>
    connection.onRequest(() => connection.send('HTTP/1.1 200 OK\r\n\r\n')),
  );
  using upstreams = new TestUpstreams();
  const received = new Answer();
  upstreams
    .create(upstreamContentOf({ port: origin.port, content: { idleTimeout } }), { bodyIdleMs: 10 })
    .send(makeRequest(), received);
  await received.until(({ status }) => status === 200);
  upstreams.clock.advance(999);
  expect(received.bodyError).toBe(null);
  upstreams.clock.advance(500);
  expect(received.bodyError?.code).toBe(code);
});

it('ends an idle tunnel, but not while only the client sends', async () => {
  const switched = 'HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';
  await using origin = await startRawOrigin((connection) => connection.onRequest(() => connection.send(switched)));
  using upstreams = new TestUpstreams();
  const [received, tunnel] = [new Answer(), new PushBody()];
  const request = makeRequest({ tunnel, headers: HeaderList.of(['Connection', 'Upgrade'], ['Upgrade', 'chat']) });
  upstreams.create(upstreamContentOf({ port: origin.port, content: { idleTimeout: 1000 } })).send(request, received);
  await received.until(({ status }) => status === 101);
  for (let i = 0; i < 5; i++) {
    tunnel.push('ping');
    upstreams.clock.advance(900);
  }
  expect(received.bodyError).toBe(null);
  upstreams.clock.advance(600);
  expect(received.bodyError?.code).toBe('UpstreamTimeout');
});
