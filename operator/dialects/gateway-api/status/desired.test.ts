import { describe, expect, it } from 'vitest';
import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { ingressController } from '#operator/dialects/ingress/resources/class.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { WriterWorld } from '#test/support/kubernetes/fakes/writer-world.ts';

const http = { name: 'http', protocol: 'HTTP', port: 8080 };
const gatewayClass = rawObject('GatewayClass', 'easegress', { controllerName: ingressController }, { namespace: '' });
const gateway = (spec: Mapping = {}, generation = 1): RawObject =>
  rawObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners: [http], ...spec }, { generation });
const route = (spec: Mapping = {}, generation = 1): RawObject => {
  const rules = [{ backendRefs: [{ name: 'shop', port: 80 }] }];
  return rawObject('HTTPRoute', 'shop', { parentRefs: [{ name: 'edge' }], rules, ...spec }, { generation });
};
const service = rawObject('Service', 'shop', { ports: [{ name: 'http', port: 80, targetPort: 8080 }] });
const policy = rawObject('BackendTLSPolicy', 'shop', {
  targetRefs: [{ group: '', kind: 'Service', name: 'shop' }],
  validation: { hostname: 'shop.test', wellKnownCACertificates: 'System' },
});
const all = [gatewayClass, gateway(), route(), service];
const keys = {
  class: 'GatewayClass//easegress',
  gateway: 'Gateway/default/edge',
  route: 'HTTPRoute/default/shop',
  policy: 'BackendTLSPolicy/default/shop',
};
const foreign = {
  parentRef: { name: 'theirs' },
  controllerName: 'example.org/other',
  conditions: [{ type: 'Accepted', status: 'True', reason: 'Accepted', message: 'theirs', observedGeneration: 1 }],
};
/** Long enough for the writes that are postponed at startup. */
const term = 10_000;

/** Such as `Accepted=True Accepted 1`, with the observed generation last. */
function lines(holder: Mapping | undefined): readonly string[] {
  return mappingsIn(holder?.['conditions']).map(
    ({ type, status, reason, observedGeneration }) =>
      `${String(type)}=${String(status)} ${String(reason)} ${String(observedGeneration)}`,
  );
}
const served = ['Accepted=True Accepted 1', 'ResolvedRefs=True ResolvedRefs 1', 'Programmed=True Programmed 1'];
const parents = (world: WriterWorld): readonly Mapping[] => mappingsIn(world.statusOf(keys.route)['parents']);
const listeners = (world: WriterWorld): readonly Mapping[] => mappingsIn(world.statusOf(keys.gateway)['listeners']);

async function running(objects: readonly RawObject[], before: Record<string, Mapping> = {}): Promise<WriterWorld> {
  const world = new WriterWorld(objects, before);
  world.ack();
  await world.settle(term);
  return world;
}

async function change(world: WriterWorld, ...objects: readonly RawObject[]): Promise<void> {
  world.put(...objects);
  world.ack();
  // A Gateway's status is written at most once a second.
  await world.settle(1000);
}

describe('the status of Gateway API objects', () => {
  it('of a Gateway is written at most once a second while routes are attached, and ends with the right count', async () => {
    using world = await running(all);
    const counts = () => world.sent.filter(({ path }) => path.includes('/gateways/')).length;
    await world.settle(1000);
    const before = counts();
    for (let added = 0; added < 25; added++) {
      world.put({ ...route(), name: `more-${added}` });
      world.ack();
      await world.settle(100);
      if (added === 0) expect(listeners(world)).toMatchObject([{ attachedRoutes: 2 }]);
    }
    expect(counts() - before).toBe(3);
    await world.settle(1000);
    expect([counts() - before, listeners(world)]).toMatchObject([4, [{ attachedRoutes: 26 }]]);
  });

  it('is written once for each object, and not again after a restart', async () => {
    using world = await running([...all, policy]);
    expect(lines(world.statusOf(keys.gateway))).toEqual(served);
    expect(world.statusOf(keys.gateway)['addresses']).toEqual([{ type: 'IPAddress', value: '203.0.113.7' }]);
    expect(listeners(world)).toMatchObject([{ name: 'http', attachedRoutes: 1 }]);
    expect(lines(listeners(world)[0])).toEqual([...served, 'Conflicted=False NoConflicts 1']);
    expect(parents(world)).toMatchObject([{ parentRef: { name: 'edge' }, controllerName: ingressController }]);
    expect(lines(parents(world)[0])).toEqual(served);
    expect([world.sent.length, world.events.length]).toEqual([4, 0]);

    const before = Object.fromEntries(Object.values(keys).map((key) => [key, world.statusOf(key)]));
    using second = new WriterWorld([...all, policy], before);
    second.addresses = [];
    await second.settle(60_000);
    second.publish({ ip: '203.0.113.7' });
    second.ack();
    await second.settle(60_000);
    expect(second.sent).toEqual([]);
  });

  it('lists the findings that no condition quotes, each in the entry of its parent', async () => {
    const rules = [
      {
        backendRefs: ['gone', 'lost', 'shop'].map((name) => ({ name, port: 80 })),
        sessionPersistence: { idleTimeout: '1h' },
      },
    ];
    const parentRefs = [{ name: 'edge' }, { name: 'edge', sectionName: 'none' }];
    using world = await running([...all.slice(0, 2), service, route({ rules, parentRefs })]);
    const [first, second] = parents(world).map((entry) => JSON.stringify(entry['conditions']));
    for (const text of ['default/gone', 'default/lost', 'NotYetActive']) expect(first).toContain(text);
    expect([first?.includes('named none'), second?.includes('named none')]).toEqual([false, true]);
    expect(lines(parents(world)[0])).toEqual([served[0], 'ResolvedRefs=False BackendNotFound 1', served[2]]);
  });

  it('is Programmed only for the parents on which a route serves requests', async () => {
    const other = { ...gateway({ listeners: [{ ...http, port: 8081 }] }), name: 'other' };
    const server = rawObject('HTTPServer', 'web', { port: 8080, rules: [{ host: 'a.io', paths: [] }] });
    const both = route({ hostnames: ['a.io'], parentRefs: [{ name: 'edge' }, { name: 'other' }] });
    using world = await running([gatewayClass, gateway(), other, service, server, both]);
    const programmed = (): unknown[] => parents(world).map((entry) => lines(entry)[2]);
    expect(programmed()).toEqual(['easegress.megaease.com/InUse=False Unused 1', served[2]]);
    expect(JSON.stringify(parents(world)[0])).toContain('HTTPServer default/web also serves a.io');
    await change(world, { ...service, spec: { ports: [{ port: 81 }] } });
    expect(programmed()).toEqual(['Programmed=False Refused 1', 'Programmed=False Refused 1']);
  });

  it.each([
    ['a Gateway whose class the chart could not create', gateway(), 'run `helm upgrade` again'],
    ['a route whose Gateway is missing', route(), 'Gateway default/edge does not exist'],
  ])('is replaced by an Event for %s', async (_, object, text) => {
    using world = new WriterWorld([object], {}, { classByName: false });
    await world.settle(term);
    expect(world.events).toEqual([]);
    await world.settle(30_000);
    expect([world.sent.length, world.events.length]).toEqual([0, 1]);
    expect(JSON.stringify(world.events)).toContain(text);
  });

  it("repeats the controller name of Easegress's own class", async () => {
    const controllerName = 'megaease.com/gateway-controller';
    using world = await running([...all, policy]);
    await change(world, { ...gatewayClass, spec: { controllerName } });
    expect(parents(world)).toMatchObject([{ controllerName }]);
    expect(lines(parents(world)[0])).toEqual(served);
    expect(world.statusOf(keys.policy)['ancestors']).toMatchObject([{ controllerName }]);
  });

  it('has no address while the class cannot provide the requested routability', async () => {
    using world = await running(all);
    await change(world, gateway({ addresses: [{ routability: 'Cluster' }] }, 2));
    expect(world.statusOf(keys.gateway)['addresses']).toEqual([]);
    expect(lines(world.statusOf(keys.gateway)).slice(2)).toEqual([
      'Programmed=False AddressNotAssigned 2',
      'AddressesAssigned=False NotAssigned 2',
    ]);
  });

  it('is not written to objects of other controllers', async () => {
    const theirs = { ...gatewayClass, name: 'theirs', spec: { controllerName: 'example.org/other' } };
    using world = await running([theirs, gateway({ gatewayClassName: 'theirs' }), route(), service, policy]);
    expect([...world.sent, ...world.events]).toEqual([]);
    expect(world.statuses.all.get(keys.route)?.conditions).toMatchObject([{ type: 'Programmed', reason: 'Unused' }]);
  });

  it('is withdrawn when a Gateway moves to another class', async () => {
    using world = await running(all);
    await change(world, gateway({ gatewayClassName: 'theirs' }, 2));
    expect(world.statusOf(keys.gateway)).toEqual({});
    expect(parents(world)).toEqual([]);
  });

  it('is not withdrawn by a new leader that has yet to see the Gateway', async () => {
    using first = await running(all);
    using second = new WriterWorld([route(), service], { [keys.route]: first.statusOf(keys.route) });
    await second.settle(term - 1);
    await change(second, gatewayClass, gateway());
    await second.settle(term);
    expect(second.sent.map(({ body }) => body['kind'])).not.toContain('HTTPRoute');
  });
});

describe('the status of a route', () => {
  it('keeps the entries of other controllers when ours is added, changed and removed', async () => {
    const parentRefs = [{ name: 'theirs' }, { name: 'edge' }];
    using world = await running([...all, route({ parentRefs })], { [keys.route]: { parents: [foreign] } });
    expect(parents(world)).toEqual([foreign, expect.objectContaining({ parentRef: { name: 'edge' } })]);
    await change(world, route({ parentRefs: [{ name: 'theirs' }, { name: 'edge', sectionName: 'gone' }] }, 2));
    expect(parents(world).map(lines)).toEqual([
      lines(foreign),
      ['Accepted=False NoMatchingParent 2', 'ResolvedRefs=True ResolvedRefs 2'],
    ]);
    await change(world, route({ parentRefs: [{ name: 'theirs' }] }, 3));
    expect(parents(world)).toEqual([foreign]);
  });

  it('is left alone when another controller reorders the entries or adds a condition to ours', async () => {
    using world = await running(all);
    const [ours] = parents(world);
    const added = { type: 'example.org/PolicyAffected', status: 'True', reason: 'Attached', observedGeneration: 1 };
    const writes = world.sent.length;
    world.overwrite(keys.route, {
      parents: [{ ...ours, conditions: [added, ...mappingsIn(ours?.['conditions'])] }, foreign],
    });
    await world.settle(60_000);
    expect(world.sent).toHaveLength(writes);
    await change(world, route({ hostnames: ['shop.test'] }, 2));
    expect(lines(parents(world)[1])).toContain('example.org/PolicyAffected=True Attached 1');
  });

  it('is restored when another controller drops our entry', async () => {
    using world = await running(all);
    world.overwrite(keys.route, { parents: [foreign] });
    await world.settle(1_000);
    expect(parents(world).map(lines)).toEqual([lines(foreign), served]);
  });

  it('waits two seconds for the proxies, and keeps the timestamp of an unchanged condition', async () => {
    using world = await running(all);
    const [accepted] = mappingsIn(parents(world)[0]?.['conditions']);
    world.put(route({ hostnames: ['shop.test'] }, 2));
    await world.settle(1_999);
    expect(lines(parents(world)[0])).toEqual(served);
    await world.settle(1);
    expect(lines(parents(world)[0])).toContain('Programmed=Unknown Pending 2');
    expect(mappingsIn(parents(world)[0]?.['conditions'])[0]).toEqual({ ...accepted, observedGeneration: 2 });
  });

  it('names a missing backend, and an invalid rule until it is corrected', async () => {
    const invalid = { matches: [{ path: { type: 'RegularExpression', value: '/(' } }] };
    const rules = [{ backendRefs: [{ name: 'gone', port: 80 }] }, invalid];
    using world = await running([...all, route({ rules })]);
    expect(lines(parents(world)[0])).toEqual([
      'Accepted=True Accepted 1',
      'ResolvedRefs=False BackendNotFound 1',
      'Programmed=False Refused 1',
      'PartiallyInvalid=True UnsupportedValue 1',
    ]);
    expect(mappingsIn(parents(world)[0]?.['conditions'])[3]?.['message']).toMatch(/^Dropped Rule/);
    await change(world, route({}, 2));
    expect(lines(parents(world)[0])).toHaveLength(3);
  });
});

describe('the status of a Gateway', () => {
  const sctp = { name: 'sctp', protocol: 'SCTP', port: 5353 };

  it('is accepted with an invalid listener, unless all are invalid', async () => {
    using world = await running([gatewayClass, gateway({ listeners: [http, sctp] })]);
    expect(lines(world.statusOf(keys.gateway))).toEqual(['Accepted=True ListenersNotValid 1', ...served.slice(1)]);
    expect(lines(listeners(world)[1])).toEqual(
      expect.arrayContaining(['Accepted=False UnsupportedProtocol 1', 'Programmed=False Invalid 1']),
    );
    await change(world, gateway({ listeners: [sctp] }, 2));
    expect(lines(world.statusOf(keys.gateway))).toEqual(
      expect.arrayContaining(['Accepted=False ListenersNotValid 2', 'Programmed=False Invalid 2']),
    );
    expect(world.statusOf(keys.gateway)['addresses']).toEqual([]);
  });

  it('is pending while no proxy is connected', async () => {
    using world = new WriterWorld(all);
    await world.settle(term);
    expect(lines(world.statusOf(keys.gateway))).toContain('Programmed=False Pending 1');
    world.ack();
    await world.settle(1000);
    expect(lines(world.statusOf(keys.gateway))).toEqual(served);
  });

  it('does not keep the address of its previous controller', async () => {
    using world = new WriterWorld(all);
    world.addresses = [];
    world.overwrite(keys.gateway, { addresses: [{ type: 'IPAddress', value: '198.51.100.1' }] });
    world.ack();
    await world.settle(term);
    expect(world.statusOf(keys.gateway)['addresses']).toEqual([]);
  });

  it('follows the address and the number of routes', async () => {
    using world = await running(all);
    world.publish({ hostname: 'lb.example.org' });
    world.remove(route());
    world.ack();
    await world.settle();
    expect(world.statusOf(keys.gateway)).toMatchObject({
      addresses: [{ type: 'Hostname', value: 'lb.example.org' }],
      listeners: [{ attachedRoutes: 0 }],
    });
  });
});

describe('the status of a BackendTLSPolicy', () => {
  it('names a Gateway for as long as one of its routes uses the Service', async () => {
    const second = { ...route(), name: 'second' };
    using world = await running([...all, second, policy]);
    const ancestors = () => mappingsIn(world.statusOf(keys.policy)['ancestors']);
    const ancestorRef = { group: 'gateway.networking.k8s.io', kind: 'Gateway', namespace: 'default', name: 'edge' };
    expect(ancestors().map(lines)).toEqual([served.slice(0, 2)]);
    world.remove(second);
    await world.settle();
    expect(ancestors()).toMatchObject([{ ancestorRef }]);
    await change(world, route({ rules: [{}] }, 2));
    expect(ancestors()).toEqual([]);
  });
});

describe('the status of a GatewayClass', () => {
  it('lists the features in order, and notices CRDs of a newer release', async () => {
    using world = await running([gatewayClass]);
    expect(lines(world.statusOf(keys.class))).toEqual([served[0], 'SupportedVersion=True SupportedVersion 1']);
    const features = mappingsIn(world.statusOf(keys.class)['supportedFeatures']).map(({ name }) => String(name));
    expect(features).toEqual(features.toSorted());
    expect(features).toEqual(expect.arrayContaining(['Gateway', 'HTTPRoute', 'GRPCRoute', 'ReferenceGrant']));
    expect(features).not.toContain('GatewayStaticAddresses');
    world.bundleVersion = 'v1.7.1';
    await world.settle(300_000);
    expect(lines(world.statusOf(keys.class))).toEqual([served[0], 'SupportedVersion=True SupportedVersion 1']);
    const renamed = mappingsIn(world.statusOf(keys.class)['supportedFeatures']).map(({ name }) => String(name));
    expect([features, renamed].map((names) => names.filter((name) => /Retry(?:Codes)?$/.test(name)))).toEqual([
      ['HTTPRouteRetry'],
      ['HTTPRouteRetryCodes'],
    ]);
    world.bundleVersion = 'v1.9.0';
    await world.settle(300_000);
    expect(lines(world.statusOf(keys.class))).toEqual([served[0], 'SupportedVersion=False UnsupportedVersion 1']);
  });

  it('is written if the CRDs cannot be read, and if they have no field for features', async () => {
    using world = new WriterWorld([gatewayClass]);
    world.bundleVersion = null;
    world.refusals.push(new ApiError(500, { message: '.status.supportedFeatures: field not declared in schema' }));
    for (let i = 0; i < 3; i++) await world.settle(60_000);
    expect(Object.keys(world.statusOf(keys.class))).toEqual(['conditions']);
    expect(lines(world.statusOf(keys.class))).toEqual([served[0]]);
  });
});
