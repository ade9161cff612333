// HTTP/2 over TLS to origins that negotiate it, that do not, and that speak something else.

import { createSecureServer, type Http2SecureServer, type SecureServerOptions } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { createServer as createTls } from 'node:tls';
import { describe, expect, it } from 'vitest';
import type { UpstreamContent, UpstreamProtocol } from '#proxy/common/contract/units/units.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { listen } from '#test/support/ports.ts';

const authority = testAuthority('origins');
const { certificate: cert, key } = authority.server('server.test');

class SecureOrigin implements AsyncDisposable {
  readonly versions: string[] = [];
  private readonly server: Http2SecureServer;

  private constructor(options: SecureServerOptions) {
    this.server = createSecureServer({ cert, key, ...options }, (request, response) => {
      this.versions.push(request.httpVersion);
      response.end(`version ${request.httpVersion}`);
    });
    this.server.on('sessionError', () => {});
  }

  static async start(options: SecureServerOptions = {}): Promise<SecureOrigin> {
    const origin = new SecureOrigin(options);
    await listen(origin.server);
    return origin;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await new Promise<void>((resolve) => this.server.close(() => resolve()));
  }
}

function contentFor(port: number, protocol: UpstreamProtocol, host = 'server.test'): UpstreamContent {
  return upstreamContentOf({
    servers: [{ scheme: 'https', host, port }],
    content: { protocol, tls: { verify: true, ca: authority.ca, certificate: '', key: '' } },
  });
}

async function askTwice(port: number, protocol: UpstreamProtocol, open: (open: number) => void): Promise<Answer[]> {
  using upstreams = new TestUpstreams();
  const upstream = upstreams.create(contentFor(port, protocol));
  upstream.setResolved({ 'server.test': ['127.0.0.1'] });
  const answers = [await ask(upstream), await ask(upstream)];
  open(upstream.stats().open);
  return answers;
}

function reported({ text, failure }: Answer): string {
  return failure === null ? text : `${failure.status} ${failure.code} ${failure.message}`;
}

const upgrade = (): UpstreamRequest =>
  makeRequest({ headers: HeaderList.of(['Upgrade', 'websocket']), tunnel: new PushBody() });

const refused = '502 UpstreamProtocol the upstream server does not offer HTTP/2';

describe('HTTP/2 over TLS', () => {
  it.each([
    ['http2', {}, 'version 2.0'],
    ['auto', {}, 'version 2.0'],
    ['http1', { allowHTTP1: true }, 'version 1.1'],
    ['auto', { allowHTTP1: true }, 'version 2.0'],
  ] as const)(
    '%s gets a response from an origin with %o, and reuses the connection',
    async (protocol, options, text) => {
      await using origin = await SecureOrigin.start(options);
      let open = 0;
      const answers = await askTwice(origin.port, protocol, (count) => (open = count));
      expect([answers.map(reported), open]).toEqual([[text, text], 1]);
    },
  );

  const onlyHttp1 = { tls: { cert, key, ALPNProtocols: ['http/1.1'] } };
  const noAlpn = { tls: { cert, key } };

  function plainOrigin(options: object): Promise<RawOrigin> {
    return startRawOrigin((connection) => {
      connection.onRequest(() => connection.send('HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\none'));
    }, options);
  }

  it.each([
    ['says HTTP/1.1', onlyHttp1],
    ['knows no ALPN', noAlpn],
  ])('results in a clean 502 with an origin that %s, and no bytes are sent', async (_title, options) => {
    await using origin = await plainOrigin(options);
    let open = -1;
    const answers = await askTwice(origin.port, 'http2', (count) => (open = count));
    expect([answers.map(reported), open]).toEqual([[refused, refused], 0]);
    expect(origin.connections.map(({ received }) => received).join('')).toBe('');
  });

  it.each([
    ['says HTTP/1.1', onlyHttp1],
    ['knows no ALPN', noAlpn],
  ])('auto uses HTTP/1.1 with an origin that %s, for all waiting requests', async (_title, options) => {
    await using origin = await plainOrigin(options);
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(contentFor(origin.port, 'auto'));
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    const answers = await Promise.all([ask(upstream), ask(upstream), ask(upstream)]);
    expect(answers.map(reported)).toEqual(['one', 'one', 'one']);
    expect(upstream.stats()).toMatchObject({ open: 3, idle: 3, active: 0 });
    expect(origin.requests).toHaveLength(3);
  });

  it('auto uses HTTP/1.1 for an upgrade, and for nothing else', async () => {
    await using origin = await SecureOrigin.start({ allowHTTP1: true });
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(contentFor(origin.port, 'auto'));
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    // The origin ignores the upgrade and responds, so the connection stays open.
    expect(reported(await ask(upstream, upgrade()))).toBe('version 1.1');
    expect(reported(await ask(upstream))).toBe('version 2.0');
    expect(reported(await ask(upstream, upgrade()))).toBe('version 1.1');
    expect(upstream.stats()).toMatchObject({ open: 2, idle: 2 });
  });

  it('an upgrade goes to the server of a pool that speaks HTTP/1.1, if there is one', async () => {
    await using origin = await SecureOrigin.start();
    await using plain = await plainOrigin({});
    using upstreams = new TestUpstreams();
    const content = contentFor(origin.port, 'http2');
    const [server] = content.servers;
    if (server === undefined) throw new Error('no server');
    const servers = [{ ...server, protocol: 'http2' as const }];
    const other = { ...server, scheme: 'http' as const, host: '127.0.0.1', port: plain.port };
    const { protocol: _, ...configured } = content;
    const alone = upstreams.create({ ...configured, servers });
    const both = upstreams.create({ ...configured, servers: [...servers, other] });
    for (const upstream of [alone, both]) upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    const answers = [await ask(both, upgrade()), await ask(both, upgrade())];
    expect(answers.map(reported)).toEqual(['one', 'one']);
    expect(reported(await ask(alone, upgrade()))).toMatch(/^501 UpgradeRefused /);
    expect([alone.stats().active, origin.versions]).toEqual([0, []]);
  });

  it('auto negotiates again after a while', async () => {
    const offers: string[] = [];
    const ALPNCallback = ({ protocols }: { protocols: string[] }): string => {
      offers.push(protocols.join(' '));
      return 'http/1.1';
    };
    await using plain = await plainOrigin({ tls: { cert, key, ALPNCallback } });
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create({ ...contentFor(plain.port, 'auto'), maxIdleConns: 0 });
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    for (const wait of [0, 4 * 60_000, 60_000]) {
      upstreams.clock.advance(wait);
      expect(reported(await ask(upstream))).toBe('one');
    }
    expect(offers).toEqual(['h2 http/1.1', 'http/1.1', 'http/1.1', 'h2 http/1.1', 'http/1.1']);
  });

  it('a request that is cancelled during protocol negotiation closes its connection', async () => {
    await using origin = await plainOrigin(onlyHttp1);
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(contentFor(origin.port, 'auto'));
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    upstream.send(makeRequest(), new Answer()).cancel(new ProxyError('ClientAbort', 'left'));
    expect(reported(await ask(upstream))).toBe('one');
    expect(upstream.stats()).toMatchObject({ active: 0 });
  });

  it('results in 502 for an HTTP/1.1 pool whose origin speaks only HTTP/2', async () => {
    await using origin = await SecureOrigin.start();
    const [answer] = await askTwice(origin.port, 'http1', () => {});
    expect(answer && reported(answer)).toBe('502 UpstreamProtocol the upstream server does not offer HTTP/1.1');
  });

  it('is verified: a wrong name results in a 502 that explains it', async () => {
    await using origin = await SecureOrigin.start();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(contentFor(origin.port, 'http2', 'other.test'));
    upstream.setResolved({ 'other.test': ['127.0.0.1'] });
    expect(reported(await ask(upstream))).toMatch(/^502 TlsFailed ERR_TLS_CERT_ALTNAME_INVALID/);
  });

  it('results in 502 if the port speaks plain text', async () => {
    await using origin = await Http2Origin.start();
    const [answer] = await askTwice(origin.port, 'http2', () => {});
    expect(answer && reported(answer)).toMatch(/^502 TlsFailed ERR_SSL_/);
  });

  it('results in 502 if the origin negotiates h2 and then speaks HTTP/1.1', async () => {
    const server = createTls({ cert, key, ALPNProtocols: ['h2'] }, (socket) => {
      socket.on('error', () => {}).resume();
      socket.end('HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n');
    });
    await listen(server);
    const [answer] = await askTwice((server.address() as AddressInfo).port, 'http2', () => {});
    expect(answer && reported(answer)).toBe(
      '502 UpstreamProtocol PROTOCOL_ERROR: the upstream server uses HTTP/1.1, but the pool uses HTTP/2',
    );
    await new Promise<void>((resolve) => server.close(() => resolve()));
  });
});

describe('an HTTP/2 connection over TLS that breaks', () => {
  it('ends the response in progress, and the next request gets a new connection', async () => {
    let breakOff = true;
    const server = createSecureServer({ cert, key }, (_, response) => {
      response.write('half');
      if (breakOff) setImmediate(() => response.stream.session?.destroy());
      else response.end();
      breakOff = false;
    });
    server.on('sessionError', () => {});
    await listen(server);
    const answers = await askTwice((server.address() as AddressInfo).port, 'http2', () => {});
    expect(answers.map(({ text, bodyError }) => [text, bodyError?.code])).toEqual([
      ['half', 'UpstreamReset'],
      ['half', undefined],
    ]);
    await new Promise<void>((resolve) => server.close(() => resolve()));
  });
});
