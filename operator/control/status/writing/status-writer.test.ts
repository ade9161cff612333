import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { WriterWorld } from '#test/support/kubernetes/fakes/writer-world.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';

const web = (change: Partial<RawObject> = {}, more: Readonly<Record<string, unknown>> = {}): RawObject =>
  rawObject('HTTPServer', 'web', { port: 8080, rules: [{ paths: [{ backend: 'hello' }] }], ...more }, change);
const hello = (body = 'hello', change: Partial<RawObject> = {}): RawObject => {
  const rules = [{ match: {}, code: 200, body }];
  return rawObject('Pipeline', 'hello', { filters: [{ name: 'mock', kind: 'Mock', rules }] }, change);
};
const service = rawObject('Service', 'shop', { ports: [{ name: 'http', port: 80, targetPort: 8080 }] });
const slice = (...addresses: readonly string[]): RawObject =>
  rawObject(
    'EndpointSlice',
    'shop-1',
    {
      addressType: 'IPv4',
      endpoints: addresses.map((address) => ({ addresses: [address], conditions: { ready: true } })),
      ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
    },
    { labels: { 'kubernetes.io/service-name': 'shop' } },
  );
const ingress = (className = 'easegress', change: Partial<RawObject> = {}): RawObject => {
  const backend = { service: { name: 'shop', port: { name: 'http' } } };
  const http = { paths: [{ path: '/', pathType: 'Prefix', backend }] };
  return rawObject('Ingress', 'shop', { ingressClassName: className, rules: [{ host: 'shop.test', http }] }, change);
};

const shop = 'Ingress/default/shop';
const published = { loadBalancer: { ingress: [{ ip: '203.0.113.7' }] } };
/** Long enough for the writes that are postponed at startup. */
const term = 10_000;

function conditionsIn(world: WriterWorld, key: string): readonly Readonly<Record<string, unknown>>[] {
  const { conditions, classes } = world.statusOf(key) as {
    conditions?: readonly Readonly<Record<string, unknown>>[];
    classes?: readonly { readonly conditions: readonly Readonly<Record<string, unknown>>[] }[];
  };
  return conditions ?? classes?.[0]?.conditions ?? [];
}

function programmedIn(world: WriterWorld, key: string): string {
  const found = conditionsIn(world, key).find(({ type }) => type === 'Programmed');
  return found === undefined ? '' : `${String(found['status'])} ${String(found['reason'])}`;
}

describe('conditions', () => {
  it('are written once proxies have acknowledged, with one server-side apply per object', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.ack();
    await world.settle();
    expect(world.sent.map(({ path }) => path)).toEqual([
      '/apis/easegress.megaease.com/v1alpha1/namespaces/default/httpservers/web/status',
      '/apis/easegress.megaease.com/v1alpha1/namespaces/default/pipelines/hello/status',
    ]);
    expect(world.sent[0]?.body.metadata).toMatchObject({
      uid: 'uid of HTTPServer/default/web',
      resourceVersion: '1001',
    });
    expect(
      conditionsIn(world, 'HTTPServer/default/web').map(({ type, status }) => `${String(type)} ${String(status)}`),
    ).toEqual(['Accepted True', 'ResolvedRefs True', 'Programmed True']);
    expect(world.statusOf('Pipeline/default/hello')).toMatchObject({ classes: [{ className: 'easegress' }] });
    await world.settle(60_000);
    expect(world.sent).toHaveLength(2);
  });

  it('are not rewritten by a restarted operator, whether or not proxies reconnect', async () => {
    using first = new WriterWorld([web(), hello()]);
    first.ack();
    await first.settle();
    const before = Object.fromEntries(
      ['HTTPServer/default/web', 'Pipeline/default/hello'].map((key) => [key, first.statusOf(key)]),
    );
    using second = new WriterWorld([web(), hello()], before);
    await second.settle(60_000);
    expect(second.sent).toEqual([]);
    second.ack();
    await second.settle(60_000);
    expect(second.sent).toEqual([]);
  });

  it('keep their timestamp only if their status did not change', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.ack();
    await world.settle(term);
    const [before] = conditionsIn(world, 'HTTPServer/default/web');
    world.put(web({ generation: 2 }, { rules: [{ paths: [{ backend: 'gone' }] }] }));
    world.ack();
    await world.settle();
    const [accepted, resolved] = conditionsIn(world, 'HTTPServer/default/web');
    expect(accepted).toEqual({ ...before, observedGeneration: 2 });
    expect(resolved).toMatchObject({ status: 'False', reason: 'PipelineNotFound' });
    expect(resolved?.['lastTransitionTime']).not.toBe(before?.['lastTransitionTime']);
  });

  it('report that proxies have yet to respond only if they are slow', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.ack();
    await world.settle(term);
    world.acknowledging = false;
    world.put(hello('other', { generation: 2 }));
    await world.settle(1_999);
    expect(world.sent).toHaveLength(2);
    await world.settle(1);
    expect(programmedIn(world, 'Pipeline/default/hello')).toBe('Unknown Pending');
    world.acknowledging = true;
    world.ack();
    await world.settle();
    expect(programmedIn(world, 'Pipeline/default/hello')).toBe('True Programmed');
    expect(world.sent).toHaveLength(4);
  });

  it('report the progress of proxies at most every ten seconds, and completion at once', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.proxies = 3;
    world.ack();
    await world.settle(term);
    world.put(hello('other', { generation: 2 }));
    world.ack(0);
    await world.settle(2_000);
    const message = (): unknown =>
      conditionsIn(world, 'Pipeline/default/hello').find(({ type }) => type === 'Programmed')?.['message'];
    expect(message()).toBe('0 of 3 proxies run the current version.');
    world.ack(1);
    await world.settle();
    await world.settle(9_999);
    expect(message()).toBe('0 of 3 proxies run the current version.');
    world.ack(2);
    await world.settle(1);
    expect(message()).toBe('2 of 3 proxies run the current version.');
    world.ack(3);
    await world.settle();
    expect(programmedIn(world, 'Pipeline/default/hello')).toBe('True Programmed');
    expect(world.sent).toHaveLength(5);
  });

  it('report that no proxy is connected once proxies have had time to reconnect', async () => {
    using world = new WriterWorld([web(), hello()]);
    await world.settle(term - 1);
    expect(world.sent).toEqual([]);
    await world.settle(1);
    expect(programmedIn(world, 'HTTPServer/default/web')).toBe('False NoProxy');
  });

  it('wait a limited time for the other replicas to report what their proxies run', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.fleetKnown = false;
    world.ack();
    await world.settle(5_000);
    expect(world.sent).toEqual([]);
    world.fleetKnown = true;
    world.writer.refresh();
    await world.settle();
    expect(world.sent).toHaveLength(2);
    using late = new WriterWorld([web(), hello()]);
    late.fleetKnown = false;
    late.ack();
    await late.settle(term);
    expect(late.sent).toHaveLength(2);
  });

  it('are not written to an HTTPServer of another class, and are withdrawn when one leaves our class', async () => {
    using world = new WriterWorld([web({}, { className: 'other' }), hello()]);
    world.ack();
    await world.settle(60_000);
    expect(world.sent.map(({ path }) => path.includes('httpservers'))).toEqual([false]);
    world.put(web({ generation: 2 }));
    world.ack();
    await world.settle();
    expect(programmedIn(world, 'HTTPServer/default/web')).toBe('True Programmed');
    world.put(web({ generation: 3 }, { className: 'other' }));
    await world.settle();
    expect(world.sent.at(-1)?.body).not.toHaveProperty('status');
    const writes = world.sent.length;
    await world.settle(60_000);
    expect(world.sent).toHaveLength(writes);
  });

  it('are rewritten with growing delays if another writer overwrites them', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.ack();
    await world.settle(term);
    const times: number[] = [];
    for (let i = 0; i < 4; i++) {
      const from = world.clock.now();
      const writes = world.sent.length;
      world.overwrite('HTTPServer/default/web', {});
      while (world.sent.length === writes) await world.settle(500);
      times.push(world.clock.now() - from);
    }
    expect(times).toEqual([1_000, 2_000, 4_000, 8_000]);
  });

  it('are retried after a conflict once the newer object is seen', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.refusals.push(new ApiError(409, { reason: 'Conflict' }));
    world.ack();
    await world.settle();
    expect(world.sent).toHaveLength(1);
    world.overwrite('HTTPServer/default/web', {});
    await world.settle();
    expect(world.sent).toHaveLength(2);
    expect(world.writer.counts).toMatchObject({ conflicts: 1, refused: 0 });
  });
});

describe('conditions of an object that several classes use', () => {
  const key = 'Pipeline/default/hello';
  const statusWith = (status: string, reason: string, observedGeneration = 1) => {
    const rest = { observedGeneration, message: 'theirs', lastTransitionTime: '2026-01-01T00:00:00Z' };
    return [
      { type: 'Accepted', status: 'True', reason: 'Accepted', ...rest },
      { type: 'ResolvedRefs', status: 'True', reason: 'ResolvedRefs', ...rest },
      { type: 'Programmed', status, reason, ...rest },
    ];
  };
  const summaryIn = (world: WriterWorld): string[] => {
    const { conditions = [] } = world.statusOf(key) as {
      conditions?: { type: string; reason: string; message: string }[];
    };
    return conditions.filter(({ type }) => type === 'Programmed').map(({ reason, message }) => `${reason} ${message}`);
  };

  it.each([
    ['a release that is gone and was not ready', statusWith('False', 'NoProxy')],
    ['a release that is gone and refused it', statusWith('False', 'BuildFailed')],
    ['a release that is gone and knew an earlier generation', statusWith('True', 'Programmed', 0)],
    ['a class that does not use it', statusWith('False', 'Unused')],
  ])('do not keep what was written by %s', async (_, conditions) => {
    const status = { classes: [{ className: 'a', conditions }], conditions };
    using world = new WriterWorld([web(), hello()], { [key]: status });
    world.ack();
    await world.settle();
    expect(summaryIn(world)).toEqual(['Programmed ']);
  });

  it('are not written again by operators that agree', async () => {
    const conditions = statusWith('True', 'Programmed');
    using world = new WriterWorld([web(), hello()]);
    world.ack();
    await world.settle();
    const { classes } = world.statusOf(key) as { classes: object[] };
    const sent = world.sent.length;
    world.overwrite(key, { classes: [{ className: 'a', conditions }, ...classes], conditions });
    await world.settle(600_000);
    expect([world.sent.length, summaryIn(world)]).toEqual([sent, ['Programmed theirs']]);
  });

  it('are left to the other operators by an operator whose proxies do not run the object', async () => {
    const conditions = statusWith('True', 'Programmed');
    using world = new WriterWorld([hello()], { [key]: { classes: [{ className: 'z', conditions }], conditions } });
    world.connected = false;
    world.ack();
    await world.settle(60_000);
    expect(world.sent.at(-1)?.body.status).toEqual({
      observedGeneration: 1,
      classes: [expect.objectContaining({ className: 'easegress' })],
      conditions: Array.from({ length: 3 }, () => expect.objectContaining({ status: 'True', message: 'theirs' })),
    });
  });
});

describe('a failing API server', () => {
  it('does not delay status writes by rejecting Events', async () => {
    const broken = Array.from({ length: 20 }, (_, n) => {
      const change = { namespace: `team-${n}` };
      return { ...ingress('easegress', change), spec: { ...ingress().spec, rules: [{ host: 'not a host' }] } };
    });
    using world = new WriterWorld(broken);
    world.eventsFail = true;
    await world.settle(term);
    expect(world.events.length).toBeGreaterThan(0);
    world.put(web(), hello());
    world.ack();
    await world.settle();
    expect(programmedIn(world, 'HTTPServer/default/web')).toBe('True Programmed');
    await world.settle(60_000);
    // Of the thousands that are waiting, only a few are retried occasionally.
    expect(world.events.length).toBeLessThan(100);
  });

  it('may lose writes in a restore from backup, and the writer then trusts what the source sees', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.forgets = true;
    world.ack();
    await world.settle(term);
    expect([world.sent.length, programmedIn(world, 'HTTPServer/default/web')]).toEqual([2, '']);
    world.forgets = false;
    world.put(web({ generation: 2 }), hello('other', { generation: 2 }));
    world.ack();
    for (let second = 0; second < 10; second++) await world.settle(1_000);
    expect(programmedIn(world, 'HTTPServer/default/web')).toBe('True Programmed');
  });
});

describe('a replica', () => {
  it('writes nothing as a follower, checks everything when it becomes leader, and stops when it loses the lead', async () => {
    using world = new WriterWorld();
    world.lead(false);
    world.put(web(), hello());
    world.ack();
    await world.settle(60_000);
    expect([world.sent, world.writer.queued]).toEqual([[], 0]);
    world.lead(true);
    await world.settle();
    expect(world.sent).toHaveLength(2);
    world.put(hello('other', { generation: 2 }));
    world.lead(false);
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toHaveLength(2);
  });

  it('trusts what the previous leader wrote while it knows of no proxy itself', async () => {
    using first = new WriterWorld([web({ generation: 2 }), hello()]);
    first.ack();
    await first.settle();
    using second = new WriterWorld();
    second.lead(false);
    second.put(web({ generation: 2 }), hello());
    for (const key of ['HTTPServer/default/web', 'Pipeline/default/hello']) {
      second.overwrite(key, first.statusOf(key), ['easegress/easegress']);
    }
    second.connected = false;
    second.lead(true);
    second.ack();
    await second.settle(60_000);
    expect(second.sent).toEqual([]);
  });

  it('sends nothing if its lease may have expired, even without being notified', async () => {
    using world = new WriterWorld([web(), hello()]);
    world.mayWrite = false;
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
  });
});

describe('the address of an Ingress', () => {
  const before = [service, slice('10.0.0.1'), ingress()];

  it('is written once proxies have acknowledged routes and endpoints', async () => {
    using world = new WriterWorld(before);
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
    world.ack();
    await world.settle();
    expect(world.sent.map(({ body }) => body.status)).toEqual([published]);
    world.connected = false;
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toHaveLength(1);
  });

  it('waits for the first endpoints, which have to be acknowledged too', async () => {
    using world = new WriterWorld([service, slice(), ingress()]);
    world.ack();
    await world.settle();
    world.acknowledging = false;
    world.put(slice('10.0.0.1'));
    world.ack();
    await world.settle();
    expect(world.sent).toEqual([]);
    world.acknowledging = true;
    world.ack();
    await world.settle();
    expect(world.statusOf(shop)).toEqual(published);
  });

  it.each<readonly [string, readonly RawObject[]]>([
    ['without endpoints', [service, slice(), ingress()]],
    ['without its Service', [ingress()]],
  ])('is written after ten seconds for an Ingress %s', async (_, objects) => {
    using world = new WriterWorld(objects);
    world.ack();
    await world.settle();
    await world.settle(9_999);
    expect(world.sent).toEqual([]);
    await world.settle(1);
    expect(world.statusOf(shop)).toEqual(published);
  });

  it('waits for an older Ingress with the same paths to be deleted, and then for proxies to have the routes', async () => {
    const older = { ...ingress('easegress', { createdAt: '2026-01-01T00:00:00Z' }), name: 'older' };
    const young = ingress('easegress', { createdAt: '2026-02-01T00:00:00Z' });
    using world = new WriterWorld([service, slice('10.0.0.1'), older]);
    world.ack();
    await world.settle(term);
    expect(world.statusOf('Ingress/default/older')).toEqual(published);
    world.put(young);
    world.ack();
    await world.settle();
    await world.settle(15_000);
    expect(world.statusOf(shop)).toEqual({});
    world.remove(older);
    await world.settle();
    expect(world.statusOf(shop)).toEqual({});
    world.ack();
    await world.settle();
    expect(world.statusOf(shop)).toEqual(published);
  });

  it('is written after twenty seconds if an older Ingress keeps all of its paths', async () => {
    const older = { ...ingress('easegress', { createdAt: '2026-01-01T00:00:00Z' }), name: 'older' };
    using world = new WriterWorld([service, slice('10.0.0.1'), older, ingress()]);
    world.put(ingress('easegress', { createdAt: '2026-02-01T00:00:00Z' }));
    world.ack();
    await world.settle();
    await world.settle(19_999);
    expect(world.statusOf(shop)).toEqual({});
    await world.settle(1);
    expect(world.statusOf(shop)).toEqual(published);
  });

  it('is given to a canary, which serves nothing, without any proxy', async () => {
    const canary = { annotations: { 'nginx.ingress.kubernetes.io/canary': 'true' } };
    using world = new WriterWorld([service, slice('10.0.0.1'), ingress('easegress', canary)]);
    await world.settle(term);
    expect(world.statusOf(shop)).toEqual(published);
  });

  it('is not rewritten by a restarted operator, whether it starts before or after its proxies', async () => {
    using world = new WriterWorld(before, { [shop]: published });
    await world.settle(60_000);
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
  });

  it('stays when a backend, its endpoints or all proxies disappear', async () => {
    using world = new WriterWorld(before, { [shop]: published });
    world.ack();
    world.put(slice());
    world.remove(service);
    world.connected = false;
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
  });

  it('follows the address of the Service on every Ingress, and stays if the Service loses its address', async () => {
    using world = new WriterWorld(before, { [shop]: published });
    world.publish({ hostname: 'lb.example.org' });
    await world.settle();
    expect(world.sent.map(({ body }) => body.status)).toEqual([
      { loadBalancer: { ingress: [{ hostname: 'lb.example.org' }] } },
    ]);
    world.publish();
    await world.settle(60_000);
    expect(world.sent).toHaveLength(1);
  });

  it('is withdrawn when the class changes, but never from an Ingress that was not ours', async () => {
    using world = new WriterWorld([...before, rawObject('Ingress', 'theirs', { ...ingress('other').spec })], {
      [shop]: published,
    });
    world.overwrite('Ingress/default/theirs', published);
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
    world.put(ingress('other', { generation: 2 }));
    await world.settle(60_000);
    expect(world.sent.map(({ path, body }) => [path, 'status' in body])).toEqual([
      ['/apis/networking.k8s.io/v1/namespaces/default/ingresses/shop/status', false],
    ]);
    expect(world.statusOf('Ingress/default/theirs')).toEqual(published);
  });

  it('is not written while no address is known', async () => {
    using world = new WriterWorld(before);
    world.publish();
    world.ack();
    await world.settle(60_000);
    expect(world.sent).toEqual([]);
    world.publish({ ip: '203.0.113.7' });
    await world.settle();
    expect(world.statusOf(shop)).toEqual(published);
  });
});
