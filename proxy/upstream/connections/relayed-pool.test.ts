import { type AddressInfo, createServer, type Server } from 'node:net';
import { TLSSocket } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { readProxyHeader } from '#proxy/listeners/proxy-header.ts';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, makeRequest } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { listen } from '#test/support/ports.ts';
import { DeadlineQueue } from '../resilience/deadlines.ts';
import { IdleBudget } from './idle.ts';
import { EndpointPool } from './pool.ts';
import { RelayedPool, withProxyHeader } from './relayed-pool.ts';
import type { RelayedClient, Upstream } from '../upstream.ts';

const a: RelayedClient = { address: '192.0.2.1', port: 1111, localAddress: '10.0.0.1', localPort: 80 };
const b: RelayedClient = { ...a, port: 2222 };

class AnswerFor extends Answer {
  readonly client: RelayedClient;

  constructor(client: RelayedClient) {
    super();
    this.client = client;
  }
}

function askFor(upstream: Upstream, client: RelayedClient): Promise<Answer> {
  const received = new AnswerFor(client);
  received.call = upstream.send(makeRequest(), received);
  return received.finished();
}

function origin(): Promise<RawOrigin> {
  return startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('ok'))));
}

describe('connections that send a PROXY header to their origin', () => {
  it('are reused only for the same client', async () => {
    await using up = await origin();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: up.port, content: { proxyProtocol: 'v1' } }));
    for (const client of [a, b, a, b]) expect((await askFor(upstream, client)).text).toBe('ok');
    expect(up.connections.map(({ received }) => received.split('\r\n')[0])).toEqual([
      'PROXY TCP4 192.0.2.1 10.0.0.1 1111 80',
      'PROXY TCP4 192.0.2.1 10.0.0.1 2222 80',
    ]);
    for (const { received } of up.connections) {
      expect(received.match(/PROXY/g)).toHaveLength(1);
      expect(received.match(/GET \/ HTTP/g)).toHaveLength(2);
    }
    expect(upstream.stats()).toMatchObject({ open: 2, idle: 2 });
  });

  it('are not inherited by a version of the upstream that sends the header differently', async () => {
    await using up = await origin();
    using upstreams = new TestUpstreams();
    const content = upstreamContentOf({ port: up.port, content: { proxyProtocol: 'v1' } });
    const former = upstreams.create(content);
    await askFor(former, a);
    const same = upstreams.create(content);
    same.inherit(former);
    await askFor(same, a);
    expect(up.connections).toHaveLength(1);
    const plain = upstreams.create(upstreamContentOf({ port: up.port }));
    plain.inherit(same);
    await askFor(plain, a);
    expect(up.connections).toHaveLength(2);
    expect(up.connections[1]?.received).toMatch(/^GET /);
  });

  it('send the header before the HTTP/2 preface', async () => {
    await using up = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const servers = [{ port: up.port, protocol: 'http2' as const }];
    const upstream = upstreams.create(upstreamContentOf({ servers, content: { proxyProtocol: 'v1' } }));
    const received = new AnswerFor(a);
    upstream.send(makeRequest(), received);
    await up.waitForConnections(1);
    await up.connections[0]?.until((connection) => connection.received.includes('HTTP/2.0'));
    expect(up.connections[0]?.received).toMatch(/^PROXY TCP4 192\.0\.2\.1 10\.0\.0\.1 1111 80\r\nPRI \* HTTP\/2\.0/);
  });

  it('send the header before TLS', async () => {
    const authority = testAuthority('relayed');
    const { certificate: cert, key } = authority.server('server.test');
    const headers: unknown[] = [];
    const server = createServer((socket) => {
      socket.once('data', (data: Buffer) => {
        const header = readProxyHeader(data);
        if (header === null || header === 'malformed') return socket.destroy();
        headers.push(header.relayed);
        socket.pause();
        if (header.size < data.length) socket.unshift(data.subarray(header.size));
        const secure = new TLSSocket(socket, { isServer: true, cert, key });
        secure.on('data', () => secure.write(answer('secure')));
        secure.on('error', () => {});
        return undefined;
      });
    });
    await using _ = await listening(server);
    using upstreams = new TestUpstreams();
    const { port } = server.address() as AddressInfo;
    const upstream = upstreams.create(
      upstreamContentOf({
        servers: [{ scheme: 'https', host: 'server.test', port }],
        content: { proxyProtocol: 'v2', tls: { verify: true, ca: authority.ca, certificate: '', key: '' } },
      }),
    );
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    for (const client of [a, a, b]) expect((await askFor(upstream, client)).text).toBe('secure');
    expect(headers).toEqual([
      { address: '192.0.2.1', port: 1111, toPort: 80 },
      { address: '192.0.2.1', port: 2222, toPort: 80 },
    ]);
  });
});

it('forgets clients without connections', () => {
  const clock = { now: () => 0, timer: () => () => {} };
  const deps = { policy: allowAll, deadlines: new DeadlineQueue(1000, clock) };
  const budget = new IdleBudget(10, 10, new DeadlineQueue(1000, clock));
  const target = { address: '127.0.0.1', port: 1, tls: null, protocol: 'http1' } as const;
  const create = (...[to, of, idle]: ConstructorParameters<typeof EndpointPool>) => new EndpointPool(to, of, idle);
  const pool = new RelayedPool({ target, clientTargets: withProxyHeader('v1') }, create, deps, budget);
  for (let port = 1; port <= 1000; port++) expect(pool.of({ ...a, port }).take(false)).toBeNull();
  expect(pool.size).toBeLessThanOrEqual(64);
});

async function listening(server: Server): Promise<AsyncDisposable> {
  const sockets = new Set<{ destroy(): void }>();
  server.on('connection', (socket) => sockets.add(socket));
  await listen(server);
  return {
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
