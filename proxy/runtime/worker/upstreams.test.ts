import { afterEach, describe, expect, it } from 'vitest';
import type { EndpointsContent, Unit, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { endpointsUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { tlsContext } from '#proxy/upstream/connections/connect.ts';
import type { EndpointPool } from '#proxy/upstream/connections/pool.ts';
import { Upstreams } from './upstreams.ts';

let upstreams = create();
afterEach(() => {
  upstreams.dispose();
  upstreams = create();
});

function create(): Upstreams {
  const { now, timer } = new FakeClock();
  return new Upstreams({ now, timer, random: () => 0, connectPolicy: allowAll });
}

function unitOf(endpoints: string | null, hosts: string[] = []): Unit<'upstream'> {
  const servers: UpstreamContent['servers'] = hosts.map((host) => ({
    scheme: 'http',
    host,
    port: 80,
    path: '',
    weight: -1,
    keepHost: false,
    tags: [],
  }));
  return upstreamUnit('upstream/a', endpoints, { servers }) as Unit<'upstream'>;
}

function endpoints(...ips: string[]): EndpointsContent {
  return endpointsUnit('endpoints/a', ips).content as EndpointsContent;
}

function targets(): number | undefined {
  return upstreams.slots.find('upstream/a')?.current?.stats().targets;
}

describe('addresses of upstreams', () => {
  it('come from endpoints that arrived earlier', () => {
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1', '192.0.2.2'));
    upstreams.prepare(unitOf('endpoints/a'), {}).commit();
    expect(targets()).toBe(2);
  });

  it('come from endpoints that change between prepare and commit, and later', () => {
    const staged = upstreams.prepare(unitOf('endpoints/a'), {});
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1'));
    staged.commit();
    expect(targets()).toBe(1);
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1', '192.0.2.2'));
    expect(targets()).toBe(2);
    upstreams.setEndpoints('endpoints/a', null);
    expect(targets()).toBe(0);
  });

  it('come from names that the main thread resolved for the change, during it, and later', () => {
    upstreams.begin();
    const staged = upstreams.prepare(unitOf(null, ['a.example', 'b.example']), { 'a.example': ['192.0.2.1'] });
    upstreams.setResolved({ 'b.example': ['192.0.2.2'] });
    staged.commit();
    expect(targets()).toBe(2);
    upstreams.setResolved({ 'a.example': [] });
    expect(targets()).toBe(1);
  });

  it('no longer come from what a previous version used', () => {
    upstreams.prepare(unitOf('endpoints/a'), {}).commit();
    upstreams.prepare(unitOf('endpoints/b'), {}).commit();
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1'));
    expect(targets()).toBe(0);
    upstreams.setEndpoints('endpoints/b', endpoints('192.0.2.1'));
    expect(targets()).toBe(1);
  });
});

describe('upstreams for the same endpoints', () => {
  const tls = { verify: true, ca: '', certificate: '', key: '' };

  function add(name: string, content: Partial<UpstreamContent> = {}, namespace = 'shop') {
    const origins = [{ kind: 'Ingress', namespace, name }];
    upstreams
      .prepare({ ...(upstreamUnit(name, 'endpoints/a', { tls, ...content }) as Unit<'upstream'>), origins }, {})
      .commit();
    return () => upstreams.slots.find(name)?.current?.targets;
  }

  it('share their targets, whatever their timeouts and policies, also after a Pod is replaced', () => {
    const first = add('a');
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1'));
    const second = add('b', { timeout: 7, timeLimit: 9, serverMaxBodySize: 5, maxConcurrent: 1, protocol: 'http1' });
    expect(second()).toBe(first());
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.2'));
    expect([second() === first(), first()?.[0]?.id]).toEqual([true, expect.stringContaining('192.0.2.2')]);
  });

  it.each<[string, Partial<UpstreamContent>, string?]>([
    ['namespace', {}, 'other'],
    ['protocol', { protocol: 'http2' }],
    ['scheme', { endpointScheme: 'http' }],
    ['PROXY protocol', { proxyProtocol: 'v2' }],
    ['verification', { tls: { ...tls, verify: false } }],
    ['server name', { tls: { ...tls, serverName: 'other' } }],
    ['expected identity', { tls: { ...tls, subjectAltNames: ['spiffe://other'] } }],
    ['client certificate', { tls: { ...tls, ...testAuthority('clients').server('client') } }],
  ])('share no connection if their %s differs', (_, content, namespace) => {
    upstreams.setEndpoints('endpoints/a', { ...endpoints('192.0.2.1'), scheme: 'https' });
    const [first, second] = [add('a'), add('b', content, namespace)];
    expect(second()?.[0]?.pools[0]).not.toBe(first()?.[0]?.pools[0]);
  });

  it('stop sharing when the Service switches to TLS, for which their settings differ', () => {
    upstreams.setEndpoints('endpoints/a', endpoints('192.0.2.1'));
    const [strict, lax] = [add('a'), add('b', { tls: { ...tls, verify: false } })];
    expect(lax()).toBe(strict());
    upstreams.setEndpoints('endpoints/a', { ...endpoints('192.0.2.1'), scheme: 'https' });
    const verifies = [strict, lax].map(
      (targets) => (targets()?.[0]?.pools[0] as EndpointPool | undefined)?.target.tls?.verify,
    );
    expect(verifies).toEqual([true, false]);
  });

  it('share a TLS context only if their CAs and client certificate are equal', () => {
    const authority = testAuthority('contexts');
    const trusting = { ...tls, ca: authority.ca };
    expect(tlsContext({ ...trusting, serverName: 'other' })).toBe(tlsContext(trusting));
    expect(tlsContext({ ...trusting, ...authority.server('client') })).not.toBe(tlsContext(trusting));
    expect(tlsContext(tls)).not.toBe(tlsContext(trusting));
  });
});
