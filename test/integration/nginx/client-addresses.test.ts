// What a port believes of peers that may only state the client's address, and what the class nginx passes on.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { gatewayApiObject } from '#test/support/fixtures/envoy-manifests.ts';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { nginxIngress, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';

const stack = new AsyncDisposableStack();
const ports = { http: 0, https: 0, hops: 0, balanced: 0, strangers: 0, tcp: 0 };
const chain = 'X-Forwarded-For: 10.0.0.1, 192.0.2.7, 127.0.0.9';
const proxyHeader = 'PROXY TCP4 192.0.2.7 127.0.0.1 1 80\r\n';
let world: World;
const seen = async (port: number, host: string, ...fields: string[]) =>
  seenBy(await world.ask(port, get('/', host, ...fields))).headers;

beforeAll(async () => {
  for (const name of Object.keys(ports)) Object.assign(ports, { [name]: await reservePort() });
  const app = stack.use(await startEchoUpstream('app')).port;
  const greeter = stack.use(createServer((socket) => socket.end('hello')));
  await listen(greeter);
  const objects = [
    ...service('app', app),
    ...service('greeter', (greeter.address() as AddressInfo).port),
    tlsSecret('shop', testAuthority('shops').server('shop')),
    nginxIngress('shop', { 'ssl-redirect': 'false' }, { spec: { tls: [{ hosts: ['shop'], secretName: 'shop' }] } }),
    nginxIngress('forced', { 'force-ssl-redirect': 'true' }),
    nginxIngress('snippet', {
      'configuration-snippet': 'proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;',
    }),
    pipeline('app', [{ name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${app}` }] }] }]),
    server('hops', ports.hops, [route('/', 'app')], { realIpFrom: ['127.0.0.1'], trustedHops: 2 }),
    server('balanced', ports.balanced, [route('/', 'app')], { realIpFrom: ['127.0.0.1'], trustForwardedProto: true }),
    server('strangers', ports.strangers, [route('/', 'app')], {
      realIpFrom: ['127.0.0.2'],
      trustForwardedProto: true,
      optionalProxyProtocolFrom: ['127.0.0.2'],
    }),
    gatewayApiObject('Gateway', 'tcp', {
      gatewayClassName: 'easegress',
      listeners: [{ name: 'tcp', protocol: 'TCP', port: ports.tcp }],
    }),
    gatewayApiObject('TCPRoute', 'tcp', {
      parentRefs: [{ name: 'tcp' }],
      rules: [{ backendRefs: [{ name: 'greeter', port: 80 }] }],
    }),
  ];
  world = stack.use(
    await startWorld({
      operatorFlags: {
        'ingress-ports': `${ports.http},${ports.https}`,
        'nginx-class': 'nginx',
        'nginx-snippets': 'true',
      },
      flags: { 'real-ip-from': '127.0.0.0/8', 'optional-proxy-protocol-from': '127.0.0.1' },
      manifests: { 'objects.yaml': manifest(...objects) },
    }),
  );
});

afterAll(() => stack.disposeAsync());

it('believes the address, and nothing else', async () => {
  const forged = [
    'X-Forwarded-Host: forged',
    'X-Forwarded-Prefix: /forged',
    'X-Request-Id: forged',
    'Forwarded: host=forged',
    'X-Forwarded-Proto: https',
  ];
  const headers = await seen(ports.http, 'shop', chain, ...forged);
  expect(headers).toMatchObject({
    'x-real-ip': '192.0.2.7',
    'x-forwarded-for': '192.0.2.7',
    forwarded: 'for=192.0.2.7;proto=http;host=shop',
  });
  expect(JSON.stringify(headers)).not.toMatch(/forged|https/);
  expect((await world.ask(ports.http, get('/', 'forced', chain, ...forged))).status).toBe(308);
  expect(await seen(ports.http, 'shop', 'X-Real-Ip: 192.0.2.7')).toHaveProperty('x-real-ip', '127.0.0.1');
});

it.each([
  [['192.0.2.7'], ''],
  [['unknown, 192.0.2.8'], ''],
  [['10.0.0.1, 192.0.2.7:443', '192.0.2.8'], '192.0.2.7, 192.0.2.8, '],
  [['[2001:db8::7]:1,<b>'], '2001:db8::7, unknown, '],
])('counts two hops in %j', async (values, believed) => {
  const headers = await seen(ports.hops, 'a', ...values.map((value) => `X-Forwarded-For: ${value}`));
  expect(headers['x-forwarded-for']).toBe(`${believed}127.0.0.1`);
});

it.each([
  [['https'], 'https', '443'],
  [['http', 'HTTPS'], 'https', '443'],
  [['https, http'], 'http', '80'],
  [['forged'], 'http', '80'],
  [[], 'http', '80'],
])('takes the protocol from %j with `trustForwardedProto`, and nothing else', async (values, protocol, port) => {
  const forged = ['Host', 'Port', 'Prefix'].map((name) => `X-Forwarded-${name}: forged`);
  const fields = [...values.map((value) => `X-Forwarded-Proto: ${value}`), ...forged, 'Forwarded: proto=forged'];
  const headers = await seen(ports.balanced, 'a', 'X-Forwarded-For: 192.0.2.7', 'X-Real-Ip: forged', ...fields);
  expect(headers).toMatchObject({
    'x-forwarded-proto': protocol,
    'x-forwarded-port': port,
    forwarded: `for=192.0.2.7;proto=${protocol};host=a, for=127.0.0.1`,
  });
  expect(JSON.stringify(headers)).not.toContain('forged');
});

it('does not redirect a client that has reached the load balancer by HTTPS', async () => {
  const flags = { 'real-ip-from': '127.0.0.1', 'trust-forwarded-proto': 'true' };
  await using other = await startNginxWorld([nginxIngress('shop', { 'force-ssl-redirect': 'true' })], {}, flags);
  expect((await other.ask('shop', '/', 'X-Forwarded-Proto: https')).status).toBe(200);
  expect((await other.ask('shop', '/', 'X-Forwarded-Proto: http')).status).toBe(308);
});

it("believes no peer outside the port's own lists", async () => {
  expect(await seen(ports.strangers, 'a', chain, 'X-Forwarded-Proto: https')).toMatchObject({
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'http',
  });
  expect((await world.ask(ports.strangers, proxyHeader + get('/', 'a'))).status).toBe(400);
});

it.each([
  [`${proxyHeader}GET`, '192.0.2.7'],
  ['PROPFIND', '127.0.0.1'],
])('waits until %j shows whether it is a PROXY header', async (start, address) => {
  const request = get('/', 'shop', 'Connection: close').replace('GET', start);
  const socket = connect(ports.http, '127.0.0.1');
  socket.write(request.slice(0, 3));
  await sleep(20);
  socket.write(request.slice(3));
  expect(await text(socket)).toContain(`"x-real-ip": "${address}"`);
});

it.each([
  [proxyHeader, '192.0.2.7'],
  ['', '127.0.0.1'],
])('begins TLS after %j', async (header, address) => {
  const socket = connect(ports.https, '127.0.0.1');
  await once(socket, 'connect');
  await new Promise((resolve) => socket.write(header, resolve));
  const secure = connectTls({ socket, servername: 'shop', rejectUnauthorized: false });
  secure.write(get('/', 'shop', 'Connection: close'));
  expect(await text(secure)).toContain(`"x-real-ip": "${address}"`);
});

it('does not wait for an optional header where the server speaks first', async () => {
  expect(await text(connect(ports.tcp, '127.0.0.1'))).toBe('hello');
});

it('lets a snippet send all verified addresses', async () => {
  expect(await seen(ports.http, 'snippet', chain)).toHaveProperty('x-forwarded-for', '192.0.2.7, 127.0.0.9, 127.0.0.1');
});

it.each([
  ['/a%', 400],
  ['/a%2?b', 400],
  ['/a%zz', 400],
  ['/a%25?b=%', 200],
])('answers %s with %i, as nginx does', async (target, status) => {
  expect((await world.ask(ports.http, get(target, 'shop'))).status).toBe(status);
});

it('has options that pass on all addresses and invalid escapes', async () => {
  const config = { 'compute-full-forwarded-for': 'true', 'allow-invalid-escapes': 'true' };
  await using other = await startNginxWorld([nginxIngress('shop', {})], { 'nginx-config': JSON.stringify(config) });
  expect(seenBy(await other.ask('shop', '/a%', chain)).headers['x-forwarded-for']).toBe(
    '10.0.0.1, 192.0.2.7, 127.0.0.9, 127.0.0.1',
  );
  expect(await other.outcome('shop', '/a%00')).toBe('400');
});
