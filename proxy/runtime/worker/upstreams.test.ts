import { afterEach, describe, expect, it } from 'vitest';
import type { EndpointsContent, Unit, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { endpointsUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { tlsContext } from '#proxy/upstream/connections/connect.ts';
import type { EndpointPool } from '#proxy/upstream/connections/pool.ts';
import { makeRequest } from '#test/support/harness/upstream-call.ts';
import { Upstreams } from './upstreams.ts';

const clock = new FakeClock();
let upstreams = create();
afterEach(() => {
  upstreams.dispose();
  upstreams = create();
});

function create(): Upstreams {
  const { now, timer } = clock;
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

describe('a removed upstream that a request still holds', () => {
  const [http, web] = ['endpoints/shop/app/http', 'endpoints/shop/app/web'];
  const add = (name: string, unit: Unit<'upstream'>, namespace = 'shop') =>
    upstreams.prepare({ ...unit, name, origins: [{ kind: 'Ingress', namespace, name }] }, {}).commit();

  function retire(unit: Unit<'upstream'>, next: Unit<'upstream'>, namespace?: string) {
    for (const name of [http, web]) upstreams.setEndpoints(name, endpoints('127.0.0.2'));
    add('old', unit);
    const kept = upstreams.retired.keep(upstreams.slots.slot('old'));
    if (kept === null) throw new Error('nothing was kept');
    add('new', next, namespace);
    upstreams.remove('old');
    upstreams.retired.review();
    // A call that is pinned to an unknown server opens no connection.
    const isWithdrawn = (): boolean => {
      let message = '';
      kept.upstream.send(makeRequest(), {
        server: 'none',
        inform() {},
        head() {},
        error: (error) => (message = error.message),
      });
      return message.includes('removed during the request');
    };
    return { ...kept, isWithdrawn };
  }

  it.each([http, web])('follows its Service for as long as the namespace uses %s', (unit) => {
    const { upstream, isWithdrawn } = retire(unitOf(http), unitOf(unit));
    clock.advance(600_000);
    upstreams.setEndpoints(unit, endpoints('127.0.0.3'));
    expect([upstream.readyServers, isWithdrawn()]).toEqual([[expect.stringContaining('127.0.0.3')], false]);
    upstreams.remove('new');
    upstreams.retired.review();
    clock.advance(60_000);
    expect(isWithdrawn()).toBe(true);
  });

  it('calls a server for as long as the namespace lists that server', () => {
    const { isWithdrawn } = retire(unitOf(null, ['127.0.0.2']), unitOf(null, ['127.0.0.3', '127.0.0.2']));
    clock.advance(600_000);
    expect(isWithdrawn()).toBe(false);
  });

  it.each([
    ['one of its servers', unitOf(null, ['127.0.0.3', '127.0.0.4']), unitOf(null, ['127.0.0.3']), '127.0.0.3'],
    ['its Service', unitOf(http, ['127.0.0.3']), unitOf(null, ['127.0.0.3']), '127.0.0.3'],
    ['its only server', unitOf(http, ['127.0.0.3']), unitOf(http), '127.0.0.2'],
  ])('keeps its other destinations after %s is gone', (_, unit, next, remaining) => {
    const { upstream, isWithdrawn } = retire(unit, next);
    clock.advance(60_000);
    expect({ servers: upstream.readyServers, isWithdrawn: isWithdrawn() }).toEqual({
      servers: [expect.stringContaining(remaining)],
      isWithdrawn: false,
    });
  });

  it('gives each withdrawn server its own minute, and takes back a server that is listed again', () => {
    const { upstream } = retire(
      unitOf(null, ['127.0.0.2', '127.0.0.3', '127.0.0.4']),
      unitOf(null, ['127.0.0.2', '127.0.0.3']),
    );
    const list = (...hosts: string[]): void => {
      add('new', unitOf(null, hosts));
      upstreams.retired.review();
    };
    clock.advance(50_000);
    list('127.0.0.2');
    clock.advance(10_000);
    expect(upstream.readyServers).toEqual(['127.0.0.2', '127.0.0.3']);
    list('127.0.0.2', '127.0.0.4');
    clock.advance(50_000);
    expect(upstream.readyServers).toEqual(['127.0.0.2', '127.0.0.4']);
  });

  it.each([
    ['server in another namespace', unitOf(null, ['127.0.0.2']), unitOf(null, ['127.0.0.2']), 'other'],
    ['Service', unitOf(http), unitOf('endpoints/shop/other/http'), 'shop'],
    ['grant', unitOf(http), unitOf(http), 'other'],
    ['server', unitOf(null, ['127.0.0.2']), unitOf(null, ['127.0.0.3']), 'shop'],
  ])('begins calls to its last addresses for a minute after its %s is gone', (_, unit, next, namespace) => {
    const { upstream, isWithdrawn } = retire(unit, next, namespace);
    upstreams.setEndpoints(http, endpoints());
    upstreams.setEndpoints(http, null);
    clock.advance(59_999);
    upstreams.retired.review();
    expect([upstream.readyServers, isWithdrawn()]).toEqual([[expect.stringContaining('127.0.0.2')], false]);
    clock.advance(1);
    expect(isWithdrawn()).toBe(true);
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
