// The Services of Gateways on a real API server. The test stands in for compile and for the cloud's load balancers.

import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { WantedService } from '#operator/dialects/gateway-api/compile/facts.ts';
import { serviceOptionsSchema } from '#operator/dialects/gateway-api/services/options.ts';
import { GatewayServices } from '#operator/dialects/gateway-api/services/services.ts';
import { soleLeadership, type Leadership } from '#operator/kubernetes/election/leadership.ts';
import { gatewayServiceName } from '#operator/dialects/gateway-api/resources/placement.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { TestNamespace, type ClusterObject } from '#test/support/kubernetes/test-namespace.ts';

const options = serviceOptionsSchema.parse({
  fleets: {
    default: { selector: { app: 'proxy' }, type: 'ClusterIP' },
    edge: { selector: { app: 'edge' }, annotations: { 'example.com/tier': 'basic' } },
  },
  addresses: ['192.0.2.0/24'],
  infrastructureKeys: ['example.com/*'],
});

let namespace: TestNamespace;
let started: GatewayServices[] = [];

beforeAll(async () => void (namespace = await TestNamespace.create()));
afterEach(async () => {
  await Promise.all(started.map((each) => each[Symbol.asyncDispose]()));
  started = [];
});
afterAll(() => namespace[Symbol.dispose]());

function start(release: string, leadership: Leadership = soleLeadership): GatewayServices {
  const deps = { client: namespace.client, clock: systemClock, random: () => 0.5, log: silent, leadership };
  const services = new GatewayServices({
    ...deps,
    namespace: namespace.name,
    release,
    options,
    controllers: ['a.test/b'],
  });
  started.push(services);
  return services;
}

const keyOf = (name: string): string => `Gateway/${namespace.name}/${name}`;
const nameOf = (name: string): string => gatewayServiceName(namespace.name, name);
const serviceOf = (name: string): Promise<ClusterObject | null> =>
  namespace.get('Service', nameOf(name)).catch(() => null);
const soon = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 20_000, interval: 20 });
const becomes = (name: string, service: object): Promise<unknown> =>
  soon(async () => expect(await serviceOf(name)).toMatchObject(service));
const createService = (name: string): Promise<ClusterObject> =>
  namespace.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { ports: [{ port: 1 }] } });

/** Null: the Gateway is invalid. */
function want(services: GatewayServices, name: string, given: Partial<WantedService> | null = {}): void {
  const usual = { fleet: 'default', ports: [80], addresses: [], labels: {}, annotations: {} };
  const service = given === null ? undefined : { ...usual, ...given };
  services.take(new Map([[keyOf(name), { kind: 'gateway', ownAddresses: true, listeners: [], service }]]));
}

function patch(name: string, body: object, subresource = ''): Promise<unknown> {
  const path = namespace.path('Service', nameOf(name)) + subresource;
  return namespace.client.request({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
}

describe('the Service of a Gateway', { timeout: 60_000 }, () => {
  it('follows the listeners and the infrastructure, is repaired, and belongs to the release', async () => {
    const owner = await createService('one-operator');
    const services = start('one');
    want(services, 'web', { fleet: 'edge', ports: [80, 443], labels: { 'example.com/team': 'a' } });
    await becomes('web', {
      metadata: { labels: { 'example.com/team': 'a' }, ownerReferences: [{ uid: owner.metadata['uid'] }] },
      spec: { type: 'LoadBalancer', ports: [{ targetPort: 20_000 }, { targetPort: 20_001 }] },
    });
    expect(services.addressesOf(keyOf('web'))).toEqual([]);
    await patch('web', { status: { loadBalancer: { ingress: [{ hostname: 'lb.example.com' }] } } }, '/status');
    await soon(() => expect(services.addressesOf(keyOf('web'))).toEqual([{ hostname: 'lb.example.com' }]));

    want(services, 'web', { fleet: 'edge', ports: [443] });
    await becomes('web', { spec: { ports: [{ port: 443, targetPort: 20_001 }] } });
    expect((await serviceOf('web'))?.metadata['labels']).not.toHaveProperty(['example.com/team']);
    await patch('web', { spec: { selector: { app: 'other' } } });
    await becomes('web', { spec: { selector: { app: 'edge' } } });
    // As after a restore.
    await patch('web', { metadata: { ownerReferences: null } });
    await becomes('web', { metadata: { ownerReferences: [{ uid: owner.metadata['uid'] }] } });
  });

  it('loses its load balancer when the Gateway asks for the routability Cluster', async () => {
    const services = start('internal');
    want(services, 'private', { fleet: 'edge' });
    await becomes('private', { spec: { type: 'LoadBalancer' } });
    want(services, 'private', { fleet: 'edge', isClusterOnly: true });
    await becomes('private', { spec: { type: 'ClusterIP' } });
    expect(JSON.stringify(await serviceOf('private'))).not.toContain('"nodePort"');
    const [ip] = services.clusterIpsOf(keyOf('private'));
    await soon(() => expect(services.addressesOf(keyOf('private'))).toEqual([{ ip }]));
    want(services, 'outside-range', { isClusterOnly: true, clusterIp: '198.51.100.1' });
    await soon(() => expect(services.faultOf(keyOf('outside-range'))?.message).toContain('198.51.100.1'));
  });

  it('stays while its Gateway is invalid, is deleted with it, and keeps its port under a new leader', async () => {
    const first = start('two');
    want(first, 'old');
    want(first, 'kept');
    await soon(() => expect(['old', 'kept'].flatMap((name) => first.addressesOf(keyOf(name)))).toHaveLength(2));
    want(first, 'kept', null);
    first.take(new Map([[keyOf('old'), null]]));
    await soon(() => expect(first.ledger.get(20_000)?.freedAt).toBeTypeOf('number'));
    expect(await serviceOf('old')).toBeNull();
    const kept = await serviceOf('kept');
    await started.pop()?.[Symbol.asyncDispose]();

    const second = start('two');
    want(second, 'kept');
    want(second, 'new');
    await becomes('new', { spec: { ports: [{ targetPort: 20_002 }] } });
    expect([kept?.kind, await serviceOf('kept')]).toEqual(['Service', kept]);
  });

  it('gets an allowed address, which no second Gateway gets', async () => {
    const services = start('three');
    want(services, 'first', { addresses: ['192.0.2.1'] });
    want(services, 'second', { addresses: ['192.0.2.1'] });
    await soon(() => expect(services.addressesOf(keyOf('first'))).toEqual([{ ip: '192.0.2.1' }]));
    expect(services.faultOf(keyOf('second'))?.message).toContain('belongs to another Gateway');
    expect(await serviceOf('second')).toBeNull();
    want(services, 'first', { addresses: ['192.0.2.2'] });
    await becomes('second', { spec: { externalIPs: ['192.0.2.1'] } });
  });

  it('is not created from refused settings, and the fault explains why', async () => {
    await createService(nameOf('taken'));
    const services = start('four');
    const cases: [string, Partial<WantedService>, RegExp][] = [
      ['outside', { addresses: ['198.51.100.1'] }, /^AddressNotUsable.*gatewayAPI.addresses/],
      ['several', { fleet: 'edge', addresses: ['192.0.2.8', '192.0.2.9'] }, /^AddressNotUsable.*one address/],
      ['key', { annotations: { 'other.test/a': 'b' } }, /^NoResources.*"other.test\/a" is not allowed/],
      ['fleet', { fleet: 'constructor' }, /^NoResources.*gatewayAPI.fleets/],
      ['value', { labels: { 'example.com/a': 'no spaces' } }, /^NoResources.*Invalid value/],
      ['taken', {}, /^NoResources.*does not belong to this release/],
    ];
    for (const [name, wanted] of cases) want(services, name, wanted);
    for (const [name, , fault] of cases) {
      await soon(() => expect(Object.values(services.faultOf(keyOf(name)) ?? {}).join(' ')).toMatch(fault));
      expect((await serviceOf(name))?.metadata['labels']).toBeUndefined();
    }
    want(services, 'value');
    await soon(() => expect(services.addressesOf(keyOf('value'))).toHaveLength(1));
    expect(services.faultOf(keyOf('value'))).toBeNull();
  });

  it('is written only by the leader', async () => {
    const follower = start('five', { ...soleLeadership, leading: false, mayWrite: () => false });
    want(follower, 'unseen');
    want(follower, 'seen');
    want(start('five'), 'seen');
    await soon(() => expect(follower.addressesOf(keyOf('seen'))).toHaveLength(1));
    expect([await serviceOf('unseen'), follower.ledger.size]).toEqual([null, 1]);
  });
});
