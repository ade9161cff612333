import { describe, expect, test } from 'vitest';
import { systemClock } from '#proxy/common/process/clock.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { operatorPolicyOf } from '#operator/control/connect-policy.ts';
import type { Access } from '../discovery/registries.ts';
import { zookeeperDriver } from '../drivers/zookeeper/driver.ts';
import { serviceRegistrySchema } from '../resources/service-registry.ts';
import { announcePolicyOf } from '../settings.ts';
import { createStore } from '#operator/control/store.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { soon } from '#test/support/servers/registries/followed.ts';
import type { RegistryServer } from '#test/support/servers/registries/registry-server.ts';
import { startFakeZooKeeper } from '#test/support/servers/registries/zookeeper-fake.ts';
import { Announcements } from './announcements.ts';
import type { AnnouncePolicy } from './plan.ts';

const announce = 'easegress.megaease.com/announce';
const rules = [{ namespace: 'default', names: ['orders', 'shop-*'] }];
const anywhere: AnnouncePolicy = () => true;

/** One replica of an operator, with its objects. */
function replica(server: RegistryServer, uid = 'uid', { home = 'default', allows = anywhere } = {}) {
  const key = `ServiceRegistry/${home}/legacy`;
  const store = createStore();
  const accesses = new Map<string, Access>();
  const listeners = new Set<(leading: boolean) => void>();
  const leadership = {
    leading: true,
    mayWrite: () => leadership.leading,
    onChange: (listener: (leading: boolean) => void) => (listeners.add(listener), () => undefined),
  };
  const problems: string[] = [];
  const announcements = new Announcements({
    store,
    registries: { accesses, onAccess: (listener) => store.onChange(() => listener(key)) },
    leadership,
    log: logTo(() => undefined),
    clock: { ...systemClock, timer: (ms, run) => systemClock.timer(ms <= 100 ? 1 : ms, run) },
    announcerOf: () => Promise.resolve(zookeeperDriver.announcer),
    uidOf: () => uid,
    allows,
    onOutcome: () => undefined,
    onProblem: ({ reason }) => problems.push(reason),
  });
  const put = (...given: Parameters<typeof rawObject>): boolean =>
    store.apply([{ type: 'upsert', object: rawObject(...given) }]);
  const self = {
    problems,
    announcements,
    [Symbol.asyncDispose]: () => announcements[Symbol.asyncDispose](),
    registry(fields: object = {}) {
      const given = { ...server.spec({ tls: false, portOf: (port) => port }), announce: rules, ...fields };
      accesses.set(key, { spec: serviceRegistrySchema.parse(given), credentials: {}, allows: () => true });
      put('ServiceRegistry', 'legacy', given, { namespace: home });
    },
    service: (more: Record<string, string> = {}, namespace = 'default') =>
      put(
        'Service',
        'orders',
        { selector: { app: 'orders' }, ports: [{ port: 80 }] },
        { namespace, annotations: { [announce]: 'default/legacy', ...more } },
      ),
    pods: (...numbers: number[]): void => self.slice('endpointslice-controller.k8s.io', numbers),
    slice(writer: string, numbers: number[]): void {
      const endpoints = numbers.map((n) => ({ addresses: [`10.0.0.${n}`] }));
      const labels = { 'kubernetes.io/service-name': 'orders', 'endpointslice.kubernetes.io/managed-by': writer };
      put('EndpointSlice', 'orders-1', { addressType: 'IPv4', ports: [{ port: 8080 }], endpoints }, { labels });
    },
    remove(kind: string, name: string) {
      accesses.delete(`${kind}/default/${name}`);
      store.apply([{ type: 'delete', key: { kind, namespace: 'default', name } }]);
    },
    lead(leading: boolean) {
      leadership.leading = leading;
      for (const listener of listeners) listener(leading);
    },
    start(...pods: number[]) {
      self.registry();
      self.service();
      self.pods(...pods);
      store.apply([{ type: 'synced' }]);
    },
    says: (reason: string) => expect.poll(() => announcements.outcomeOf(key)?.reason, soon).toBe(reason),
  };
  return self;
}

function lists(server: RegistryServer, name: string, ...pods: number[]): Promise<void> {
  const places = pods.map((n) => `10.0.0.${n}:8080`);
  return expect.poll(async () => (await server.list(name)).toSorted(), soon).toEqual(places);
}

function policyWith(tenancy: string): AnnouncePolicy {
  const policy = operatorPolicyOf({ restrictUpstreams: true, allowUpstreams: ['10.9.0.0/16'] }, {});
  return announcePolicyOf(policy, { tenancy, podNamespace: 'system' });
}

describe('announcing a Service', () => {
  test('follows its Pods and its name, and ends with the Service', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server);
    one.start(1, 2);
    await lists(server, 'orders', 1, 2);
    await one.says('Announced');
    expect(one.announcements.counts()).toEqual([{ registry: 'default/legacy', wanted: 2, written: 2, refused: 0 }]);
    one.pods(2, 3);
    await lists(server, 'orders', 2, 3);
    one.service({ [`${announce}-name`]: 'shop-orders' });
    await lists(server, 'shop-orders', 2, 3);
    await lists(server, 'orders');
    one.remove('Service', 'orders');
    await lists(server, 'shop-orders');
  });

  test('refuses names and namespaces that the registry does not list, and follows a revoked rule', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server);
    one.service({ [`${announce}-address`]: '10.0.0.9:8080' }, 'other');
    one.start(1);
    await lists(server, 'orders', 1);
    await one.says('NotAllowed');
    expect(one.announcements.outcomeOf('ServiceRegistry/default/legacy')?.message).toContain(
      'Service other/orders: namespace other may not',
    );
    one.registry({ announce: [] });
    await lists(server, 'orders');
    one.registry();
    await lists(server, 'orders', 1);
    one.service({ [`${announce}-name`]: 'payments' });
    await lists(server, 'orders');
    expect(await server.list('payments')).toEqual([]);
  });

  test('keeps the last valid annotations in force, and reports the mistake once', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server);
    one.start(1);
    await lists(server, 'orders', 1);
    one.service({ [`${announce}-port`]: 'htp' });
    await one.says('InvalidAnnotation');
    one.pods(1, 2);
    await lists(server, 'orders', 1, 2);
    expect(one.problems).toEqual(['InvalidAnnotation']);
  });

  test('survives the loss of the leader, and the next leader catches up', async () => {
    await using server = await startFakeZooKeeper();
    await using second = replica(server);
    second.lead(false);
    second.start(2, 3);
    {
      await using first = replica(server);
      first.start(1, 2);
      await first.says('Announced');
    }
    await lists(server, 'orders', 1, 2);
    second.lead(true);
    await lists(server, 'orders', 2, 3);
  });

  test('leaves the entries of another cluster, unless both have the same announcerId', async () => {
    await using server = await startFakeZooKeeper();
    await using other = replica(server, 'other');
    await using one = replica(server);
    other.start(1);
    one.start(2);
    await lists(server, 'orders', 1, 2);
    other.registry({ announcerId: 'shop' });
    other.pods(3);
    await lists(server, 'orders', 2, 3);
    other.lead(false);
    one.registry({ announcerId: 'shop' });
    await lists(server, 'orders', 2);
  });

  test('leaves the entries of another namespace, even with its announcerId', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server);
    await using other = replica(server, 'other', { home: 'other' });
    one.start(1);
    one.registry({ announcerId: 'shop' });
    await lists(server, 'orders', 1);
    other.start();
    other.registry({ announcerId: 'shop' });
    await other.says('Announced');
    expect(await server.list('orders')).toEqual(['10.0.0.1:8080']);
  });

  test.each([
    ['open', '127.0.0.1:8080', '10.0.0.2:8080'],
    ['strict', '10.0.0.2:8080', '10.9.0.1:8080'],
    ['strict', 'stock.shop.svc:8080', '10.9.0.1:8080'],
  ])('with tenancy %s, refuses the address %s and takes %s', async (tenancy, refused, taken) => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server, 'uid', { allows: policyWith(tenancy) });
    one.start(1);
    await lists(server, 'orders', 1);
    one.service({ [`${announce}-address`]: refused });
    await one.says('NotAllowed');
    await lists(server, 'orders');
    one.service({ [`${announce}-address`]: taken });
    await expect.poll(() => server.list('orders'), soon).toEqual([taken]);
  });

  test('with tenancy strict, refuses addresses of the cluster in a slice that a user has written', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server, 'uid', { allows: policyWith('strict') });
    one.start(1);
    await lists(server, 'orders', 1);
    one.slice('user', [2]);
    await one.says('NotAllowed');
    await lists(server, 'orders');
  });

  test('withdraws everything when the registry moves or is deleted', async () => {
    await using server = await startFakeZooKeeper();
    await using one = replica(server);
    one.start(1);
    await lists(server, 'orders', 1);
    one.registry({ zookeeper: { prefix: '/services/new' } });
    await lists(server, 'new/orders', 1);
    await lists(server, 'orders');
    one.remove('ServiceRegistry', 'legacy');
    await lists(server, 'new/orders');
    expect(one.problems).toEqual(['RegistryNotFound']);
  });
});
