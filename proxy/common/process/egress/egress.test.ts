// DNS is replaced here, and the only sockets lead to a stand-in for the HTTP proxy on loopback. The tests with tinyproxy
// are in test/interop/company-network.

import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { Answer, ask, makeRequest, textBody } from '#test/support/harness/upstream-call.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { allowAll } from '../../primitives/net/connect-policy.ts';
import { serverOfUrl } from '../../primitives/net/proxy-variables.ts';
import { nameCache } from '../dns/name-cache.ts';
import { listen } from '../http-server.ts';
import { Outbound, responseTo } from '../outbound.ts';
import { applyHttpProxyFlags } from './flags.ts';
import { httpProxyAdvice, httpProxyFor, isBehindProxy } from './route.ts';
import { openTunnel, refusedTunnelMs } from './tunnel.ts';

const company = testAuthority('company');
const { certificate: cert, key } = company.server('far.test', '127.0.0.1');
const on = { HTTPS_PROXY: 'squid:3128', NODE_USE_ENV_PROXY: '1' };

beforeEach(() => void vi.spyOn(nameCache, 'tryResolve').mockResolvedValue(null));

it.each([
  ['https://far.test', {}, false, 'proxy'],
  ['https://far.test', { HTTPS_PROXY: '', https_proxy: 'squid' }, false, 'proxy'],
  ['https://far.test', { NODE_USE_ENV_PROXY: '' }, false, '--use-env-proxy'],
  ['https://far.test', { EASEGRESS_USE_ENV_PROXY: 'false' }, false, '--use-env-proxy'],
  ['https://far.test', { NODE_USE_ENV_PROXY: '', NO_PROXY: 'far.test' }, false, 'direct'],
  ['https://a.far.test.', { no_proxy: 'b, *.FAR.test' }, false, 'direct'],
  ['http://far.test', {}, false, 'direct'],
  ['https://shop', {}, false, 'direct'],
  ['https://shop.team.svc', {}, false, 'direct'],
  ['https://app.localhost.', {}, false, 'direct'],
  ['https://[::ffff:127.0.0.1]', {}, false, 'direct'],
  ['https://a.far.test', { EASEGRESS_ENV_PROXY_TENANT_HOSTS: 'far.test' }, true, 'proxy'],
  ['https://afar.test', { EASEGRESS_ENV_PROXY_TENANT_HOSTS: 'far.test' }, true, '--env-proxy-tenant-hosts'],
  ['https://far.test', {}, true, '--env-proxy-tenant-hosts'],
])('routes %s with %j, for a tenant: %s, as: %s', (...[url, more, outside, expected]) => {
  const [to, env] = [
    { ...serverOfUrl(new URL(url)), outside },
    { ...on, ...more },
  ];
  expect(httpProxyAdvice(to, env).split('`')[1] ?? (httpProxyFor(to, env) === '' ? 'direct' : 'proxy')).toBe(expected);
});

it('judges the addresses to which only the HTTP proxy may have a route', async () => {
  const resolved = {
    addresses: [{ address: '192.0.2.1', family: 4 }],
    withoutRoute: ['fd00::1'],
    fullName: 'far.test',
  };
  vi.spyOn(nameCache, 'tryResolve').mockResolvedValue(resolved);
  await expect(isBehindProxy('far.test', (address) => address !== 'fd00::1')).rejects.toThrow('forbidden');
  expect(await isBehindProxy('far.test', () => true)).toBe(true);
});

it.each(['socks5://ada:hidden@squid', 'http://ada:hidden/@squid', 'http://ada:12#hidden@squid'])(
  'refuses %s without quoting it',
  (url) => {
    expect(() => applyHttpProxyFlags({ useEnvProxy: 'true' }, { HTTPS_PROXY: url })).toThrow(
      /^HTTPS_PROXY (?!.*hidden)/,
    );
  },
);

/** Status 0 gives no answer. Returns the logins of the CONNECT requests, and `closed` for each connection that the client ends. */
async function startProxy(status: number, scheme = 'http'): Promise<string[]> {
  const events: string[] = [];
  const far = createSecureServer({ cert, key }, ({ headers }, response) =>
    response.end(headers['proxy-authorization'] ?? 'far'),
  );
  const proxy = scheme === 'http' ? createServer() : createSecureServer({ cert, key });
  proxy.on('connect', ({ headers }, socket: Duplex) => {
    events.push(Buffer.from(String(headers['proxy-authorization']).slice(6), 'base64').toString());
    socket.on('error', () => {});
    if (status === 0) socket.on('end', () => events.push('closed')).resume();
    else socket.write(`HTTP/1.1 ${status} -\r\n\r\n`, () => far.emit('connection', socket));
  });
  onTestFinished(() => void proxy.close());
  const env = {
    HTTPS_PROXY: `${scheme}://127.0.0.1:${await listen(proxy, { host: '127.0.0.1', port: 0 })}`,
    NO_PROXY: 'near.test',
    EASEGRESS_ENV_PROXY_USERNAME: 'corp\\ada',
    EASEGRESS_ENV_PROXY_PASSWORD: 'p@:/%41ü\n',
    EASEGRESS_EXTRA_CA_CERTS: company.ca,
  };
  applyHttpProxyFlags({ useEnvProxy: 'true' }, env);
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  return events;
}

const content = upstreamContentOf({ servers: [{ scheme: 'https', host: 'far.test', port: 443, useEnvProxy: true }] });
const call = { url: 'https://far.test', signal: new AbortController().signal };

it.each(['http', 'https'])('sends the password only to the %s proxy, and reuses its tunnels', async (scheme) => {
  const events = await startProxy(200, scheme);
  using upstreams = new TestUpstreams();
  const [outbound, upstream] = [new Outbound(allowAll), upstreams.create(content)];
  for (let count = 0; count < 2; count++)
    expect([await outbound.fetch(call), (await ask(upstream)).text]).toEqual(['far', 'far']);
  expect(events).toEqual(['corp\\ada:p@:/%41ü', 'corp\\ada:p@:/%41ü']);
  await expect(outbound.fetch({ ...call, url: 'https://other.test' })).rejects.toThrow('altnames');
  outbound.close();
});

it('fails every call that the proxy refuses', async () => {
  await startProxy(403);
  const outbound = new Outbound(allowAll);
  const errors = await Promise.all(Array.from({ length: 40 }, () => outbound.fetch(call).catch(String)));
  for (const error of errors) expect(error).toContain('responds with 403 to CONNECT far.test:443');
});

it('closes the connection to a silent proxy when a call gives up', async () => {
  const events = await startProxy(0);
  using upstreams = new TestUpstreams();
  const [answer, left] = [new Answer(), new AbortController()];
  upstreams.create(content).send(makeRequest(), answer);
  const fetching = new Outbound(allowAll).fetch({ ...call, signal: left.signal });
  await expect.poll(() => events.length).toBe(2);
  left.abort();
  await expect(fetching).rejects.toThrow('aborted');
  upstreams.clock.advance(10_000);
  await answer.finished();
  await expect.poll(() => events.slice(2)).toEqual(['closed', 'closed']);
});

it('tries a silent IP address behind the proxy again, without probing it directly', async () => {
  const events = await startProxy(0);
  using upstreams = new TestUpstreams();
  const server = { scheme: 'https', host: '192.0.2.1', port: 443, useEnvProxy: true } as const;
  const [upstream, answer] = [upstreams.create(upstreamContentOf({ servers: [server] })), new Answer()];
  // Stands in for a network that drops direct traffic, so that no packet can leave the machine.
  Reflect.set(upstream.silent, 'probe', () => {});
  const isAvoided = () => upstream.silent.isAvoided('192.0.2.1:443', upstream.now());
  upstream.send(makeRequest(), answer);
  await expect.poll(() => events.length).toBe(1);
  upstreams.clock.advance(10_000);
  await answer.finished();
  expect(isAvoided()).toBe(true);
  upstreams.clock.advance(5000);
  expect(isAvoided()).toBe(false);
});

/** A proxy for cleartext that responds to CONNECT with `answer`. Requests wait in `responses`, unless their path says more. */
async function startPlainProxy(answer: string) {
  const proxy = { tunnels: 0, requests: [] as object[], responses: [] as ServerResponse[] };
  const server = createServer(({ method, url = '', headers }, response) => {
    proxy.requests.push({ method, url, login: headers['proxy-authorization'], cache: headers['cache-control'] });
    const quote = JSON.stringify(headers);
    if (url.endsWith('/wait')) proxy.responses.push(response);
    else if (url.endsWith('/denied')) response.writeHead(403, { 'X-Squid-Error': 'ERR_ACCESS_DENIED 0' }).end(quote);
    else if (url.endsWith('/down')) response.writeHead(502, { 'Proxy-Status': 'edge; error=dns_error' }).end(quote);
    else if (url.endsWith('/login'))
      response.writeEarlyHints({ link: '</a>' }, () => response.writeHead(407).end(quote));
    else response.writeHead(url.endsWith('/missing') ? 404 : 200).end('far');
  });
  server.on('connect', (_request, socket: Duplex) => {
    proxy.tunnels++;
    socket
      .on('error', () => {})
      .write(answer, () => answer.endsWith('OK\r\n\r\n') && server.emit('connection', socket));
  });
  onTestFinished(() => server.close().closeAllConnections());
  vi.stubEnv('HTTP_PROXY', `http://ada:hidden@127.0.0.1:${await listen(server, { host: '127.0.0.1', port: 0 })}`);
  for (const name of ['http_proxy', 'no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined);
  vi.stubEnv('EASEGRESS_USE_ENV_PROXY', 'true');
  return proxy;
}

const [granted, refused] = ['HTTP/1.1 200 OK\r\n\r\n', 'HTTP/1.1 403 Forbidden\r\n\r\n'];
const plainServer = { scheme: 'http', host: 'far.test', port: 80, useEnvProxy: true } as const;
const plainCall = (path: string) => ({ ...call, url: `http://far.test${path}` });

it('keeps the bytes that arrive together with the response to CONNECT', async () => {
  await startPlainProxy(`${granted}greeting`);
  const socket = await openTunnel(plainServer, () => true, call.signal);
  onTestFinished(() => void socket.destroy());
  expect(String(await once(socket, 'data', { signal: AbortSignal.timeout(2000) }))).toBe('greeting');
});

it.each([
  ['with tunnels', granted],
  ['without tunnels', refused],
])('lets calls beyond 32 wait for a connection, and give up, %s', async (_name, answer) => {
  const proxy = await startPlainProxy(answer);
  const [outbound, left] = [new Outbound(allowAll), new AbortController()];
  onTestFinished(() => outbound.close());
  const calls = Array.from({ length: 40 }, () => outbound.fetch(plainCall('/wait')));
  const leaving = outbound.fetch({ ...plainCall('/wait'), signal: left.signal });
  await expect.poll(() => proxy.responses.length).toBe(32);
  expect(await outbound.fetch({ ...call, url: 'http://other.test' })).toBe('far');
  left.abort();
  await expect(leaving).rejects.toThrow('aborted');
  expect(proxy.responses).toHaveLength(32);
  // A single connection that becomes idle must give its place to a waiting call too.
  proxy.responses.shift()?.end('far');
  await expect.poll(() => proxy.responses.length).toBe(32);
  for (const response of proxy.responses.splice(0)) response.end('far');
  await expect.poll(() => proxy.responses.length).toBe(7);
  for (const response of proxy.responses) response.end('far');
  expect(new Set(await Promise.all(calls))).toEqual(new Set(['far']));
});

describe('plain HTTP through a proxy that refuses tunnels', () => {
  it('goes in absolute form, and asks for a tunnel once a minute', async () => {
    const proxy = await startPlainProxy(refused);
    using upstreams = new TestUpstreams();
    const [outbound, upstream] = [
      new Outbound(allowAll),
      upstreams.create(upstreamContentOf({ servers: [plainServer] })),
    ];
    expect(await outbound.ask({ ...plainCall('/missing'), body: 'ü' })).toMatchObject({ status: 404, body: 'far' });
    for (const target of ['/a?b', '//other.test/'])
      expect(await ask(upstream, { method: 'PUT', target, body: textBody('text') })).toMatchObject({ text: 'far' });
    const sent = { login: `Basic ${btoa('ada:hidden')}`, cache: 'no-cache' };
    expect(proxy).toMatchObject({
      tunnels: 1,
      requests: [
        { ...sent, method: 'POST', url: 'http://far.test:80/missing' },
        { ...sent, method: 'PUT', url: 'http://far.test:80/a?b' },
        { ...sent, method: 'PUT', url: 'http://far.test:80//other.test/' },
      ],
    });
    vi.spyOn(performance, 'now').mockReturnValue(performance.now() + refusedTunnelMs);
    await outbound.fetch(plainCall('/'));
    expect(proxy.tunnels).toBe(2);
  });

  it.each([
    ['/denied', 'responds with 403 to a request for http://far.test:80'],
    ['/down', 'responds with 502'],
    ['/login', 'check the user name and password'],
  ])("passes on no error page of the proxy, which quotes the proxy's password: %s", async (target, message) => {
    await startPlainProxy(refused);
    using upstreams = new TestUpstreams();
    await expect(new Outbound(allowAll).ask(plainCall(target))).rejects.toThrow(message);
    const { text, failure } = await ask(upstreams.create(upstreamContentOf({ servers: [plainServer] })), { target });
    expect({ text, message: failure?.message }).toEqual({ text: '', message: expect.stringContaining(message) });
  });

  it('sends no TRACE, no upgrade, no HTTP/2, and nothing to a forbidden address', async () => {
    const proxy = await startPlainProxy(refused);
    using upstreams = new TestUpstreams();
    const outbound = new Outbound(allowAll);
    for (const options of [{ method: 'TRACE' }, { headers: { Connection: 'upgrade', Upgrade: 'websocket' } }])
      await expect(responseTo(outbound.open(new URL('http://far.test'), options))).rejects.toThrow('refuses CONNECT');
    const { failure } = await ask(
      upstreams.create(upstreamContentOf({ servers: [{ ...plainServer, protocol: 'http2' }] })),
    );
    expect(failure?.message).toContain('responds with 403 to CONNECT');
    vi.spyOn(nameCache, 'tryResolve').mockResolvedValue({
      addresses: [{ address: '192.0.2.1', family: 4 }],
      fullName: 'far.test',
    });
    await expect(new Outbound({ ...allowAll, allows: () => false }).fetch(plainCall('/'))).rejects.toThrow('forbidden');
    expect(proxy.requests).toEqual([]);
  });
});
