import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { backend, hostRule, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, object } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Tests Ingress from manifests to responses, through a real proxy: the cases from the Kubernetes documentation and
// conformance suite, TLS, and invalid objects. Each response names the Service that sent it.

const rest = new AsyncDisposableStack();
const authority = testAuthority('shop');
let world: World;
let http = 0;
let https = 0;

const services = ['exact', 'prefix', 'deep', 'wild', 'rest', 'acme'];
const solvedHosts = ['shop.test', 'web.test', 'solved.foo.com'];

function ofGatewayApi(kind: string, name: string, spec: object) {
  return { apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, spec };
}

beforeAll(async () => {
  http = await reservePort();
  https = await reservePort();
  const echoes = await Promise.all(
    services.map(async (name) => service(name, rest.use(await startEchoUpstream(name)).port)),
  );
  const challenge = '=/.well-known/acme-challenge/token';
  world = rest.use(
    await startWorld({
      operatorFlags: { 'ingress-ports': `${http},${https}` },
      flags: { 'trusted-peers': '127.0.0.0/8' },
      manifests: {
        'services.yaml': manifest(...echoes.flat()),
        'rules.yaml': manifest(
          ingress('rules', {
            rules: [
              hostRule('exact-path-rules', { '=/foo': 'exact' }),
              hostRule('prefix-path-rules', { '/foo': 'prefix' }),
              hostRule('deep-path-rules', { '/aaa/bbb': 'deep', '/aaa': 'prefix' }),
              hostRule('mixed-path-rules', { '/foo': 'prefix', '=/foo': 'exact' }),
              hostRule('trailing-slash-path-rules', { '/aaa/bbb/': 'deep', '=/foo/': 'exact' }),
              hostRule('root-path-rules', { '/': 'prefix', '/aaa': 'deep' }),
              hostRule('*.foo.com', { '/': 'wild' }),
              hostRule('own.foo.com', { '=/only': 'exact' }),
              hostRule('broken', { '/absent': 'absent', '/fine': 'prefix' }),
              hostRule('escaped-path-rules', { '=/b%C3%BCcher': 'exact', '/zwei teile': 'prefix', '/100%': 'deep' }),
            ],
          }),
          ingress('any', { defaultBackend: backend('rest') }),
          ingress(
            'rewriting',
            { rules: [hostRule('rewriting', { '/foo': 'prefix' })] },
            { annotations: { 'easegress.ingress.kubernetes.io/rewrite-target': '/v1' } },
          ),
          ingress(
            'guarded',
            { rules: [hostRule('guarded', { '/': 'prefix' })] },
            { annotations: { 'higress.io/whitelist-source-range': '10.0.0.0/8' } },
          ),
        ),
        'tls.yaml': manifest(
          tlsSecret('shop', authority.server('shop.test')),
          ingress('shop', {
            tls: [{ hosts: ['shop.test'], secretName: 'shop' }],
            rules: [hostRule('shop.test', { '/': 'prefix' })],
          }),
          ingress('solver', { rules: [hostRule('shop.test', { [challenge]: 'acme' })] }),
        ),
        'server.yaml': manifest(
          object('HTTPServer', 'web', { port: http, rules: [{ host: 'web.test', paths: [{ backend: 'web' }] }] }),
          mock('web', 'mocked'),
          ingress('web-solver', { rules: [hostRule('web.test', { [challenge]: 'acme', '/': 'rest' })] }),
          ingress(
            'web-thief',
            { rules: [hostRule('web.test', { [`${challenge}2`]: 'acme' })] },
            { namespace: 'thieves' },
          ),
          ...service('acme', 1, { namespace: 'thieves' }),
        ),
        'routes.yaml': manifest(
          ofGatewayApi('Gateway', 'edge', {
            gatewayClassName: 'easegress',
            listeners: [{ name: 'http', protocol: 'HTTP', port: http }],
          }),
          ...['one', 'two'].map((token) =>
            ofGatewayApi('HTTPRoute', `solver-${token}`, {
              parentRefs: [{ name: 'edge' }],
              hostnames: solvedHosts,
              rules: [
                {
                  matches: [{ path: { type: 'Exact', value: `/.well-known/acme-challenge/${token}` } }],
                  backendRefs: [{ kind: 'Service', name: 'acme', port: 80, weight: 1 }],
                },
              ],
            }),
          ),
        ),
      },
    }),
  );
});

afterAll(() => rest.disposeAsync());

/** The name of the Service that responds, or else the status. */
async function served(host: string, target: string, ...fields: string[]): Promise<string | number> {
  const { status, body } = await world.ask(http, get(target, host, ...fields));
  return status === 200 ? ((JSON.parse(body) as { server: string }).server ?? '') : status;
}

describe('an Ingress', () => {
  it.each<[string, string, string | number]>([
    ['exact-path-rules', '/foo', 'exact'],
    ['exact-path-rules', '/foo/', 404],
    ['exact-path-rules', '/FOO', 404],
    ['exact-path-rules', '/bar', 404],
    ['prefix-path-rules', '/foo', 'prefix'],
    ['prefix-path-rules', '/foo/', 'prefix'],
    ['prefix-path-rules', '/foo/x?y=z', 'prefix'],
    ['prefix-path-rules', '/foobar', 404],
    ['prefix-path-rules', '/FOO', 404],
    ['deep-path-rules', '/aaa/bbb', 'deep'],
    ['deep-path-rules', '/aaa/bbb/ccc', 'deep'],
    ['deep-path-rules', '/aaa/ccc', 'prefix'],
    ['deep-path-rules', '/aaa/bbbxyz', 'prefix'],
    ['deep-path-rules', '/aaaccc', 404],
    ['mixed-path-rules', '/foo', 'exact'],
    ['mixed-path-rules', '/foo/x', 'prefix'],
    ['trailing-slash-path-rules', '/aaa/bbb', 'deep'],
    ['trailing-slash-path-rules', '/aaa/bbb/', 'deep'],
    ['trailing-slash-path-rules', '/aaa/bbbb', 404],
    ['trailing-slash-path-rules', '/foo', 404],
    ['root-path-rules', '/ccc', 'prefix'],
    ['root-path-rules', '/aaa/ccc', 'deep'],
    ['Root-Path-Rules:80', '/ccc', 'prefix'],
    ['escaped-path-rules', '/b%C3%BCcher', 'exact'],
    ['escaped-path-rules', '/b%c3%bcch%65r', 'exact'],
    ['escaped-path-rules', '/b%25C3%25BCcher', 404],
    ['escaped-path-rules', '/zwei%20teile/x', 'prefix'],
    ['escaped-path-rules', '/100%25/x', 'deep'],
    ['bar.foo.com', '/', 'wild'],
    ['own.foo.com', '/only', 'exact'],
    ['own.foo.com', '/', 404],
    ['baz.bar.foo.com', '/', 'rest'],
    ['foo.com', '/sub-path', 'rest'],
    ['broken', '/absent', 503],
    ['broken', '/fine', 'prefix'],
    ['guarded', '/', 503],
  ])('routes host %s and path %s to %s', async (host, target, expected) => {
    expect(await served(host, target)).toBe(expected);
  });

  it('forwards the method, path, query, Host and body unchanged', async () => {
    const request = 'PUT /foo/x?y=%20z HTTP/1.1\r\nHost: prefix-path-rules:80\r\nContent-Length: 3\r\n\r\nabc';
    const { body } = await world.ask(http, request);
    expect(JSON.parse(body)).toMatchObject({
      method: 'PUT',
      url: '/foo/x?y=%20z',
      headers: { host: 'prefix-path-rules:80' },
    });
  });

  it('rewrites by path segments', async () => {
    const { body } = await world.ask(http, get('/foo/x?y', 'rewriting'));
    expect(JSON.parse(body)).toMatchObject({ url: '/v1/x?y' });
  });

  it('reports the parts that cannot be served', async () => {
    expect(world.findings('Ingress rules')).toEqual([
      'ServiceNotFound spec.rules[8].http.paths[0].backend.service.name',
    ]);
    expect(world.findings('Ingress guarded')).toEqual([
      'ForeignProtection metadata.annotations["higress.io/whitelist-source-range"]',
    ]);
    expect(world.condition('Ingress any', 'Programmed').status).toBe('True');
  });
});

describe('a host with TLS', () => {
  it('is redirected to https, unless the client reached a trusted peer over https', async () => {
    const { status, headers } = await world.ask(http, get('/a?b=c', 'shop.test:80'));
    expect({ status, location: headers.get('location') }).toEqual({
      status: 308,
      location: [`https://shop.test:${https}/a?b=c`],
    });
    expect(await served('shop.test', '/', 'X-Forwarded-Proto: https')).toBe('prefix');
  });

  it('is served with its certificate, and other hosts are served on the same port', async () => {
    const ask = (host: string): ReturnType<typeof askTls> =>
      askTls({ port: https, servername: 'shop.test', ca: authority.ca, send: `${close(host)}` });
    expect(await ask('shop.test')).toMatchObject({ error: '', names: 'shop.test' });
    expect((await ask('shop.test')).text).toContain('x-server: prefix');
    // Trusted peers like this one may request any host. This host has no path `/`.
    expect((await ask('prefix-path-rules')).text).toMatch(/^HTTP\/1\.1 404 /);
  });

  it('picks up a new certificate without a new version', async () => {
    const { version } = world.control.sessions.rows()[0] ?? {};
    const renewed = testAuthority('renewed');
    const text = manifest(
      tlsSecret('shop', renewed.server('shop.test')),
      ingress('shop', {
        tls: [{ hosts: ['shop.test'], secretName: 'shop' }],
        rules: [hostRule('shop.test', { '/': 'prefix' })],
      }),
      ingress('solver', { rules: [hostRule('shop.test', { '=/.well-known/acme-challenge/token': 'acme' })] }),
    );
    world.put('tls.yaml', text);
    const request = { port: https, servername: 'shop.test', ca: renewed.ca, send: close('shop.test') };
    await world.untilAnswer(
      'the new certificate is served',
      async () => ({ ...nothing, head: (await askTls(request)).error }),
      ({ head }) => head === '',
    );
    expect(world.control.sessions.rows()[0]?.version).toBe(version);
  });
});

describe('a path that is a regular expression', () => {
  it('gets a warning, and the suggested fix serves the intended paths', async () => {
    const write = (path: string, pathType: string): Promise<void> => {
      const paths = [{ path, pathType, backend: backend('deep') }];
      return world.write('api.yaml', manifest(ingress('api', { rules: [{ host: 'api.test', http: { paths } }] })));
    };
    await write('/api(/|$)(.*)', 'ImplementationSpecific');
    expect(await served('api.test', '/api/users')).toBe(404);
    const [found] = world.status('Ingress api').diagnostics;
    expect(found).toMatchObject({ severity: 'warning', code: 'LiteralPattern' });
    const [, path = '', type = ''] = /`path: (.*)` with `pathType: (.*)`/.exec(found?.message ?? '') ?? [];
    await write(path, type);
    expect(world.findings('Ingress api')).toEqual([]);
    expect(await served('api.test', '/api/users')).toBe('deep');
    await world.remove('api.yaml');
  });
});

describe('a Secret', () => {
  const late = (...more: Readonly<Record<string, unknown>>[]): string =>
    manifest(
      ingress('late', {
        tls: [{ hosts: ['late.test'], secretName: 'late' }],
        rules: [hostRule('late.test', { '/': 'rest' })],
      }),
      ...more,
    );

  it('is served once it appears, and its certificate stays in use after it is deleted', async () => {
    await world.write('late.yaml', late());
    expect(world.findings('Ingress late')).toEqual(['SecretNotFound spec.tls[0].secretName']);
    const request = { port: https, servername: 'late.test', ca: authority.ca, send: close('late.test') };
    expect((await askTls(request)).error).not.toBe('');
    const { ca: _, ...lenient } = request;
    for (let i = 0; i < 3; i++) expect((await askTls(lenient)).text).toContain('x-server: rest');
    const reported = world.logs.filter(({ message }) => message.startsWith('no certificate for this host'));
    expect(reported.map(({ fields }) => fields['host'])).toEqual(['late.test']);
    world.put('late.yaml', late(tlsSecret('late', authority.server('late.test'))));
    const answer = async () => ({ ...nothing, head: (await askTls(request)).error });
    await world.untilAnswer('its certificate is served', answer, ({ head }) => head === '');
    await world.until('nothing is amiss', () => world.findings('Ingress late').length === 0);
    await world.write('late.yaml', late());
    expect(world.findings('Ingress late')).toEqual(['SecretNotFound spec.tls[0].secretName']);
    expect((await askTls(request)).error).toBe('');
    await world.remove('late.yaml');
    expect((await askTls(request)).error).not.toBe('');
  });
});

describe('a challenge', () => {
  it('is answered in cleartext by its solver Ingress, alongside the Ingress that owns the host', async () => {
    expect(await served('shop.test', '/.well-known/acme-challenge/token')).toBe('acme');
    expect(await served('shop.test', '/.well-known/acme-challenge/other')).toBe('prefix');
    expect((await world.get(http, '/.well-known/acme', 'shop.test')).status).toBe(308);
  });

  it('is also answered for the host of an HTTPServer, but only from the same namespace', async () => {
    expect(await served('web.test', '/.well-known/acme-challenge/token')).toBe('acme');
    expect(await served('web.test', '/.well-known/acme-challenge/token2')).toBe(503);
    expect((await world.get(http, '/', 'web.test')).body).toBe('mocked');
    expect(world.findings('Ingress web-solver')).toEqual(['HostConflict spec.rules']);
  });

  it.each(solvedHosts)('is answered by each solver HTTPRoute of %s', async (host) => {
    for (const token of ['one', 'two']) expect(await served(host, `/.well-known/acme-challenge/${token}`)).toBe('acme');
    expect(await served('solved.foo.com', '/')).toBe('wild');
  });
});

const nothing = { status: 0, headers: new Map(), body: '' };

function close(host: string): string {
  return get('/', host).replace('\r\n\r\n', '\r\nConnection: close\r\n\r\n');
}
