// DNS is replaced here, and the only sockets lead to a stand-in for the HTTP proxy on loopback. The tests with tinyproxy
// are in test/interop/company-network.

import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { Answer, ask, makeRequest } from '#test/support/harness/upstream-call.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { allowAll } from '../../primitives/net/connect-policy.ts';
import { serverOfUrl } from '../../primitives/net/proxy-variables.ts';
import { nameCache } from '../dns/name-cache.ts';
import { listen } from '../http-server.ts';
import { Outbound } from '../outbound.ts';
import { applyHttpProxyFlags } from './flags.ts';
import { httpProxyAdvice, httpProxyFor, isBehindProxy } from './route.ts';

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
