import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, object } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests which route, Ingress or HTTPServer gets a request, through a real proxy. The response names its Service.

type Fields = Readonly<Record<string, unknown>>;

const apiVersion = 'gateway.networking.k8s.io/v1';
const rest = new AsyncDisposableStack();
let world: World;
const ports = { http: 0, https: 0, own: 0 };

function route(name: string, parent: string, hostnames: readonly string[], ...rules: readonly Fields[]): Fields {
  const spec = { parentRefs: [{ name: 'edge', sectionName: parent }], hostnames, rules };
  return { apiVersion, kind: 'HTTPRoute', metadata: { name }, spec };
}

function to(name: string, value: string, more: Fields = {}): Fields {
  return { matches: [{ path: { value }, ...more }], backendRefs: [{ name, port: 80 }] };
}

function call(name: string, method: Fields): Fields {
  return { matches: [{ method }], backendRefs: [{ group: 'easegress.megaease.com', kind: 'Pipeline', name }] };
}

beforeAll(async () => {
  for (const port of ['http', 'https', 'own'] as const) ports[port] = await reservePort();
  const echoes = await Promise.all(
    ['ingress', 'exact', 'wild', 'any'].map(async (name) =>
      service(name, rest.use(await startEchoUpstream(name)).port),
    ),
  );
  const secure = { port: ports.https, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'shop' }] } };
  const listeners = [
    { name: 'http', port: ports.http, protocol: 'HTTP' },
    { name: 'all', port: ports.own, protocol: 'HTTP' },
    { name: 'below', port: ports.own, protocol: 'HTTP', hostname: '*.a.test' },
    { name: 'empty', port: ports.own, protocol: 'HTTP', hostname: 'empty.a.test' },
    { name: 'tls-below', hostname: '*.shop.test', ...secure },
    { name: 'tls-one', hostname: 'one.shop.test', ...secure },
  ];
  const calls = [
    call('method', { method: 'Get' }),
    call('service', { service: 'shop.Cart' }),
    call('both', { service: 'shop.Cart', method: 'Add' }),
  ];
  const objects = [
    ...echoes.flat(),
    tlsSecret('shop', testAuthority('shop').server('*.shop.test')),
    { apiVersion, kind: 'Gateway', metadata: { name: 'edge' }, spec: { gatewayClassName: 'easegress', listeners } },
    ingress('m', {
      rules: [
        hostRule('half.b.test', { '/old': 'ingress', '/api/old': 'ingress', '/won': 'ingress', '/lost': 'ingress' }),
        hostRule('*.c.test', { '/': 'ingress' }),
      ],
    }),
    route('a', 'http', ['half.b.test', 'x.c.test'], to('exact', '/api'), to('exact', '/lost')),
    route(
      'z',
      'http',
      ['half.b.test'],
      to('exact', '/won'),
      to('exact', '/old', { queryParams: [{ name: 'new', value: '1' }] }),
    ),
    ingress('open', { rules: [hostRule('open.d.test', { '/': 'ingress', '/public': 'ingress' })] }),
    route('admin', 'http', ['open.d.test'], to('exact', '/admin')),
    route('wild', 'http', ['*.b.test'], to('wild', '/wild'), to('wild', '/api/deeper'), to('wild', '/old/deeper')),
    route('any', 'http', [], to('any', '/any'), to('any', '/b%C3%BCcher'), to('any', '/post', { method: 'POST' })),
    route('by-host', 'http', [], to('exact', '/host', { headers: [{ name: 'Host', value: 'e.test' }] })),
    route('all', 'all', [], to('any', '/')),
    route('below', 'below', [], to('wild', '/below')),
    route('tls-below', 'tls-below', [], to('wild', '/')),
    ingress('plain', { rules: [hostRule('half.shop.test', { '/old': 'ingress' })] }, { namespace: 'other' }),
    route('tls-half', 'tls-below', ['half.shop.test'], to('exact', '/')),
    route('tls-one', 'tls-one', [], to('exact', '/')),
    { ...route('calls', 'all', [], ...calls), kind: 'GRPCRoute' },
    ...['method', 'service', 'both', 'web'].map((name) => mock(name, JSON.stringify({ server: name }))),
    object('HTTPServer', 'web', {
      port: ports.http,
      rules: [{ host: 'web.b.test', paths: [{ path: '/', backend: 'web' }] }],
    }),
  ];
  const operatorFlags = { 'ingress-ports': `${ports.http},${ports.https}` };
  world = rest.use(await startWorld({ operatorFlags, manifests: { 'all.yaml': manifest(...objects) } }));
});

afterAll(() => rest.disposeAsync());

async function served(port: number, host: string, target: string, ...fields: string[]): Promise<string | number> {
  const { status, body } = await world.ask(port, get(target, host, ...fields));
  return status === 200 ? (JSON.parse(body) as { server: string }).server : status;
}

describe('routes and Ingresses on one port', () => {
  it.each<[string, string, string, string | number]>([
    ['share a host', 'half.b.test', '/old', 'ingress'],
    ['share a host', 'HALF.b.test:80', '/api/x', 'exact'],
    ['prefer the longer path', 'half.b.test', '/api/old/x', 'ingress'],
    ['prefer a path with conditions', 'half.b.test', '/old?new=1', 'exact'],
    ['settle a tie by age and name', 'half.b.test', '/won', 'ingress'],
    ['settle a tie by age and name', 'half.b.test', '/lost', 'exact'],
    ['prefer the host to the path', 'half.b.test', '/api/deeper', 'exact'],
    ['prefer the host to the path', 'half.b.test', '/old/deeper', 'ingress'],
    ['fall back to a wildcard', 'half.b.test', '/wild', 'wild'],
    ['fall back to a route for any host', 'half.b.test', '/any', 'any'],
    ['fall back to an Ingress with a wildcard', 'x.c.test', '/other', 'ingress'],
    ['match several labels with a wildcard', 'x.y.b.test', '/wild', 'wild'],
    ['compare normalized paths', 'half.b.test', '/any/..//%61pi', 'exact'],
    ['let no spelling lead past a route', 'open.d.test', '/../admin', 400],
    ['let no spelling lead past a route', 'open.d.test', '/public/../admin', 'exact'],
    ['let no spelling lead past an Ingress', 'half.b.test', '/api//old', 'ingress'],
    ['leave the paths of other hosts alone', 'y.c.test', '/../a', 'ingress'],
    ['match the header Host', 'e.test', '/host', 'exact'],
    ['match the header Host', 'f.test', '/host', 404],
    ['compare decoded paths', 'other.test', '/b%c3%bccher', 'any'],
    ['answer 404 for another method', 'other.test', '/post', 404],
    ['leave an HTTPServer its whole host', 'web.b.test', '/wild', 404],
    ['leave an HTTPServer its whole host', 'web.b.test', '/', 'web'],
  ])('%s: %s%s', async (_, host, target, expected) => {
    expect(await served(ports.http, host, target)).toBe(expected);
  });
});

describe('a backend', () => {
  it.each([
    ['other.test', '/admin/..%2Fany/a%3Fb?c=/../d', '/any/a%3Fb?c=/../d'],
    ['open.d.test', '/admin/../public', '/public'],
    ['other.test', '/any//a%2Fb..', '/any//a%2Fb..'],
    ['y.c.test', '/a/../b', '/a/../b'],
  ])('receives no `..` that routing has resolved: %s%s', async (host, target, expected) => {
    const { body } = await world.ask(ports.http, get(target, host));
    expect(body).toContain(JSON.stringify(expected));
  });
});

describe('listeners on one port', () => {
  it.each<[string, string, string | number]>([
    ['other.test', '/below', 'any'],
    ['x.a.test', '/below', 'wild'],
    ['x.a.test', '/', 404],
    ['empty.a.test', '/below', 404],
  ])('are isolated: %s%s', async (host, target, expected) => {
    expect(await served(ports.own, host, target)).toBe(expected);
  });

  it.each<[string, string, number]>([
    ['one.shop.test', 'one.shop.test', 200],
    ['two.shop.test', 'three.shop.test', 200],
    ['two.shop.test', 'one.shop.test', 421],
    ['one.shop.test', 'two.shop.test', 421],
  ])('respond to a connection for %s and a request for %s with %i', async (servername, host, status) => {
    const { text } = await askTls({ port: ports.https, servername, send: get('/', host, 'Connection: close') });
    expect(text.slice(0, 12)).toBe(`HTTP/1.1 ${status}`);
  });
});

describe('a host that a route shares with an Ingress without TLS', () => {
  it('gets the certificate of the Gateway', async () => {
    const { names } = await askTls({ port: ports.https, servername: 'half.shop.test' });
    expect(names).toContain('*.shop.test');
  });
});

describe('a GRPCRoute', () => {
  it.each([
    ['/shop.Cart/Add', 'both'],
    ['/shop.Cart/Get', 'service'],
    ['/shop.Carts/Get', 'method'],
    ['/shop.Carts/Add', 'any'],
  ])('ranks a service match above a method match: %s', async (target, expected) => {
    expect(await served(ports.own, 'other.test', target, 'Content-Type: application/grpc+proto')).toBe(expected);
  });

  it('leaves other requests to HTTPRoutes', async () => {
    expect(await served(ports.own, 'other.test', '/shop.Cart/Add')).toBe('any');
  });
});
