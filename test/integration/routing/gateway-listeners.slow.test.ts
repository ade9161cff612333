// The handshakes of a Gateway's HTTPS listeners: which certificate a client gets, and which clients are admitted.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

type Fields = Readonly<Record<string, unknown>>;

const servers = testAuthority('servers');
const clients = testAuthority('clients');
const ports = { shared: 0, required: 0, fallback: 0 };
const rest = new AsyncDisposableStack();
let world: World;

function secret(namespace: string, name: string, ...hosts: string[]): Fields {
  const { certificate, key } = servers.server(...hosts);
  const stringData = { 'tls.crt': certificate, 'tls.key': key };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, stringData };
}

function gateway(namespace: string, spec: Fields): Fields {
  const metadata = { namespace, name: 'web' };
  const whole = { gatewayClassName: 'easegress', ...spec };
  return { apiVersion: 'gateway.networking.k8s.io/v1', kind: 'Gateway', metadata, spec: whole };
}

function listener(name: string, port: number, secrets: readonly string[], hostname?: string): Fields {
  const tls = { certificateRefs: secrets.map((each) => ({ name: each })) };
  return { name, port, protocol: 'HTTPS', tls, ...(hostname === undefined ? {} : { hostname }) };
}

beforeAll(async () => {
  for (const name of ['shared', 'required', 'fallback'] as const) ports[name] = await reservePort();
  const caCertificateRefs = [{ group: '', kind: 'ConfigMap', name: 'ca' }];
  const perPort = [
    { port: ports.shared, tls: {} },
    { port: ports.fallback, tls: { validation: { caCertificateRefs, mode: 'AllowInsecureFallback' } } },
  ];
  const listeners = [
    listener('any', ports.shared, ['any']),
    listener('wild', ports.shared, ['wild'], '*.a.test'),
    listener('exact', ports.shared, ['any', 'exact'], 'shop.b.test'),
    listener('required', ports.required, ['any']),
    listener('fallback', ports.fallback, ['any']),
  ];
  const objects = manifest(
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'a', name: 'ca' }, data: { 'ca.crt': clients.ca } },
    secret('a', 'any', 'a.test', 'x.a.test'),
    secret('a', 'wild', '*.a.test'),
    secret('a', 'exact', '*.b.test'),
    gateway('a', {
      listeners,
      allowedListeners: { namespaces: { from: 'All' } },
      tls: { frontend: { default: { validation: { caCertificateRefs } }, perPort } },
    }),
    secret('b', 'any', 'other.test'),
    gateway('b', { listeners: [listener('any', ports.shared, ['any'])] }),
  );
  world = rest.use(await startWorld({ manifests: { 'web.yaml': objects } }));
});

afterAll(() => rest.disposeAsync());

async function served(servername: string): Promise<string> {
  return (await askTls({ port: ports.shared, servername })).names;
}

describe('an HTTPS listener', () => {
  it.each([
    ['a.test', 'a.test, x.a.test', 'the listener without a hostname'],
    ['x.a.test', '*.a.test', 'the most specific listener'],
    ['shop.b.test', '*.b.test', 'the reference that is valid for it'],
    ['cart.b.test', 'a.test, x.a.test', 'the default, not of a listener for another host'],
    ['other.test', 'other.test', 'a second Gateway on the port'],
  ])('answers %s with %s, the certificate of %s', async (servername, name) => {
    expect(await served(servername)).toBe(name);
  });

  it.each([
    ['required', [true, false, false]],
    ['fallback', [true, true, true]],
  ] as const)(
    'admits clients on port %s with a valid, foreign or absent certificate as follows: %j',
    async (port, expected) => {
      const pairs = [clients.client('alice'), servers.client('mallory')];
      const asks = [...pairs.map(({ certificate, key }) => ({ cert: certificate, key })), {}];
      const answers = await Promise.all(asks.map((ask) => askTls({ port: ports[port], servername: 'a.test', ...ask })));
      expect(answers.map(({ text }) => text.startsWith('HTTP/1.1 404'))).toEqual(expected);
    },
  );

  it('uses the certificate of its namespace and the client validation of its Gateway when in a ListenerSet', async () => {
    const set = (name: string, listeners: readonly Fields[]): Fields => ({
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'ListenerSet',
      metadata: { name },
      spec: { parentRef: { namespace: 'a', name: 'web' }, listeners },
    });
    const own = set('own', [
      listener('own', ports.shared, ['own'], 'd.test'),
      listener('closed', ports.required, ['own'], 'd.test'),
    ]);
    const late = set('taken', [listener('own', ports.shared, ['own'], 'd.test')]);
    await world.write('d.yaml', manifest(own, late, secret('default', 'own', 'd.test')));
    expect(await served('d.test')).toBe('d.test');
    expect((await askTls({ port: ports.required, servername: 'd.test' })).text).not.toContain('HTTP/1.1');
    const reasons = (name: string) =>
      (['Accepted', 'Programmed'] as const).map((type) => world.condition(`ListenerSet ${name}`, type).reason);
    expect(reasons('own')).toEqual(['Accepted', 'Programmed']);
    expect(reasons('taken')).toEqual(['ListenersNotValid', 'ListenersNotValid']);
    await world.remove('d.yaml');
  });

  it('keeps its certificate while the Secret is invalid', async () => {
    const web = gateway('c', { listeners: [listener('own', ports.shared, ['own'], 'c.test')] });
    const good = secret('c', 'own', 'c.test');
    await world.write('c.yaml', manifest(web, good));
    expect(await served('c.test')).toBe('c.test');
    await world.write('c.yaml', manifest(web, { ...good, stringData: { 'tls.crt': 'x', 'tls.key': 'x' } }));
    expect(await served('c.test')).toBe('c.test');
    await world.remove('c.yaml');
    expect(await served('c.test')).toBe('a.test, x.a.test');
  });
});

describe('with strict tenancy, the certificate for the host of a route', () => {
  it.each([
    ['no hostname', undefined],
    ['the same wildcard', '*.shop.test'],
    ['a narrower wildcard', '*.eu.shop.test'],
  ])('does not come from a listener of another tenant with %s', async (_, hostname) => {
    const port = await reservePort();
    const allowedRoutes = { namespaces: { from: 'All' } };
    const route = (name: string): Fields => ({
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'HTTPRoute',
      metadata: { namespace: 'shop', name },
      spec: { parentRefs: [{ namespace: 'platform', name: 'web' }], hostnames: [`${name}.eu.shop.test`], rules: [{}] },
    });
    const objects = manifest(
      // The first in name order opens the port and supplies its default certificate.
      secret('admin', 'tls', 'default.test'),
      gateway('admin', { listeners: [listener('any', port, ['tls'])] }),
      secret('intruder', 'tls', 'www.eu.shop.test', 'api.eu.shop.test', 'own.eu.shop.test'),
      gateway('intruder', { listeners: [listener('wild', port, ['tls'], hostname)] }),
      secret('platform', 'tls', 'www.eu.shop.test', '*.shop.test'),
      gateway('platform', { listeners: [{ ...listener('wild', port, ['tls'], '*.shop.test'), allowedRoutes }] }),
      route('www'),
      route('api'),
    );
    await using _world = await startWorld({ manifests: { 'a.yaml': objects }, operatorFlags: { tenancy: 'strict' } });
    const names = async (servername: string): Promise<string> => (await askTls({ port, servername })).names;
    expect(await names('www.eu.shop.test')).toBe('www.eu.shop.test, *.shop.test');
    // The route's Gateway has no certificate for this name.
    expect(await names('api.eu.shop.test')).toBe('default.test');
  });
});
