// From objects to endpoints units, with a scripted registry and a clock that the test moves.

import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { operatorPolicyOf } from '#operator/control/connect-policy.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { createStore } from '#operator/control/store.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import type { Driver, Instance, Watch } from './driver.ts';
import { type FailureReason, RegistryError } from './registry-error.ts';
import type { Transport } from './transport.ts';
import { registerRegistryMetrics } from './metrics.ts';
import { Registries } from './registries.ts';
import { createCompiler, type TestOptions, createStatusTable } from '#test/support/extensions.ts';

const registry = (spec = {}, change = {}): RawObject =>
  rawObject('ServiceRegistry', 'r', { type: 'consul', endpoints: ['registry.test:8500'], ...spec }, change);
const pool = (name: string, fields = {}): RawObject =>
  rawObject('Pipeline', name, {
    filters: [{ name: 'proxy', kind: 'Proxy', pools: [{ serviceRegistry: 'r', serviceName: name, ...fields }] }],
  });
const at = (...addresses: string[]): Instance[] => addresses.map((address) => ({ id: address, address, port: 80 }));

async function start(objects: readonly RawObject[], listed: Record<string, Instance[]>, options?: TestOptions) {
  const [clock, store, compiler, log] = [new FakeClock(), createStore(), createCompiler(options), logTo(() => {})];
  const sessions: { transport: Transport; watch: Watch; fail: (error: unknown) => void }[] = [];
  const fault: { reason?: FailureReason } = {};
  const driver: Driver = {
    watch(transport, watch) {
      const { promise, reject } = Promise.withResolvers<void>();
      sessions.push({ transport, watch, fail: reject });
      if (fault.reason !== undefined) return Promise.reject(new RegistryError(fault.reason, 'it fails'));
      const report = (): void => watch.services.forEach((service) => watch.report(service, listed[service] ?? []));
      watch.onServices(report);
      report();
      return promise;
    },
    read: (_, service) => Promise.resolve(listed[service] ?? []),
    announcer: { list: () => Promise.resolve([]), put: () => Promise.resolve(), remove: () => Promise.resolve() },
  };
  const names: Record<string, string[] | Promise<string[]>> = { 'a.test': ['10.0.1.1'] };
  const registries = new Registries({
    drivers: { consul: () => Promise.resolve(driver) },
    policy: operatorPolicyOf({ restrictUpstreams: true, allowUpstreams: [] }, {}),
    lookup: (name) => Promise.resolve(names[name] ?? []),
    refresh: (stale) => void statuses.update({ stale }),
    store,
    clock,
    log,
  });
  onTestFinished(() => registries[Symbol.asyncDispose]());
  const statuses = createStatusTable(() => 0, undefined, registries);
  const changed: string[] = [];
  store.onChange(() => {
    const changes = store.takeChanges();
    const delta = compiler.update(changes);
    changed.push(...delta.upserts.map(({ unit }) => unit.name));
    registries.compiled(delta);
    statuses.update({ objects: changes, delta });
  });
  const pass = async (ms = 0): Promise<void> => {
    for (const step of [0, ms, 20, 20]) await turn().then(() => clock.advance(step));
  };
  const apply = (...some: readonly RawObject[]): Promise<void> => {
    store.apply(some.map((object) => ({ type: 'upsert', object })));
    return pass();
  };
  const content = (service: string) =>
    [...compiler.units().values()]
      .flatMap(({ unit }) => (unit.kind === 'endpoints' ? [unit.content] : []))
      .find(({ discovery }) => discovery?.[0]?.service === service);
  const metrics = createMetrics(log);
  registerRegistryMetrics(metrics, registries);
  await apply(...objects);
  return {
    sessions,
    fault,
    names,
    changed,
    store,
    registries,
    metrics,
    pass,
    apply,
    content,
    ips: (service: string) => content(service)?.addresses.map(({ ip }) => ip),
    push: (service: string, instances: Instance[]) => sessions.at(-1)?.watch.report(service, instances),
    ready: (name = 'r') => statuses.all.get(`ServiceRegistry/default/${name}`)?.conditions.at(-1),
    statuses,
    reasons: () => statuses.all.get('ServiceRegistry/default/r')?.conditions.map(({ reason }) => reason),
  };
}

describe('pools with a registry', () => {
  it('change one unit when one service changes', async () => {
    const services = Array.from({ length: 50 }, (_, n) => `s${n}`);
    const listed = Object.fromEntries(services.map((name) => [name, at('10.0.0.1')]));
    const world = await start([registry(), ...services.map((name) => pool(name))], listed);
    expect(world.reasons()).toEqual(['Accepted', 'ResolvedRefs', 'Live']);
    world.changed.length = 0;
    for (const name of services) world.push(name, name === 's7' ? at('10.0.0.2', '10.0.0.1') : at('10.0.0.1'));
    await world.pass();
    expect(world.changed).toEqual([expect.stringContaining('endpoints/default/r/s7/')]);
    expect(world.ips('s7')).toEqual(['10.0.0.1', '10.0.0.2']);
  });

  it('have a warning while their tags match none of the instances', async () => {
    const world = await start([registry(), pool('a', { serverTags: ['blue'] })], { a: at('10.0.0.1') });
    const status = (): string => JSON.stringify(world.statuses.all.get('Pipeline/default/a'));
    expect(status()).toMatch(/none has one of the tags.*blue.*correct `serverTags`/);
    world.changed.length = 0;
    world.push('a', [{ id: 'one', address: '10.0.0.1', port: 80, tags: ['blue'] }]);
    await world.pass();
    expect(status()).not.toContain('serverTags');
    expect(world.changed).toEqual([expect.stringContaining('endpoints/default/r/a/')]);
  });

  it('keep their instances unless a second read confirms the loss', async () => {
    const listed = { a: at('10.0.0.1') };
    const world = await start([registry(), pool('a')], listed);
    world.push('a', []);
    await world.pass(250);
    expect(world.ips('a')).toEqual(['10.0.0.1']);
    listed.a = [];
    world.push('a', []);
    await world.pass(250);
    expect(world.content('a')).toMatchObject({ addresses: [], discovery: [{ known: true }] });
  });

  it('keep their instances for 90 s if the registry comes back empty', async () => {
    const listed = { a: at('10.0.0.1') };
    const world = await start([registry(), pool('a')], listed);
    listed.a = [];
    world.sessions[0]?.fail(new RegistryError('Unreachable', 'down'));
    await world.pass(100);
    await world.pass(80_000);
    expect([world.ips('a'), world.reasons()?.at(-1)]).toEqual([['10.0.0.1'], 'InstancesMissing']);
    await world.pass(10_000);
    expect([world.ips('a'), world.reasons()?.at(-1)]).toEqual([[], 'Live']);
  });

  it('are not narrowed to the first instance that registers again after a restart of the registry', async () => {
    const all = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5'];
    const listed = { a: at(...all) };
    const world = await start([registry(), pool('a')], listed);
    listed.a = at('10.0.0.2');
    world.sessions[0]?.fail(new RegistryError('Unreachable', 'down'));
    await world.pass(100);
    await world.pass();
    expect([world.ips('a'), world.ready()?.reason]).toEqual([all, 'InstancesMissing']);
    listed.a = at('10.0.0.2', '10.0.0.3', '10.0.0.6');
    world.push('a', listed.a);
    await world.pass();
    expect(world.ips('a')).toEqual([...all, '10.0.0.6']);
    await world.pass(90_000);
    expect([world.ips('a'), world.ready()?.reason]).toEqual([['10.0.0.2', '10.0.0.3', '10.0.0.6'], 'Live']);
  });

  it('keep their instances when the registries of their namespace deliver too many', async () => {
    // Each of these counts 51 times.
    const tags = Array.from({ length: 200 }, (_, n) => String(n).padEnd(256, '.'));
    const heavy = at(...Array.from({ length: 1000 }, (_, n) => `10.1.${n >> 8}.${n & 255}`)).map((each) => ({
      ...each,
      tags,
    }));
    const others = [registry({}, { name: 'second' }), pool('b', { serviceRegistry: 'second' })];
    const abroad = [registry({}, { namespace: 'far' }), { ...pool('c'), namespace: 'far' }];
    const world = await start([registry(), pool('a'), ...others, ...abroad], { a: at('10.0.0.1'), b: heavy, c: heavy });
    const push = (service: string, instances: Instance[]): Promise<void> => {
      for (const { watch } of world.sessions) watch.report(service, instances);
      return world.pass();
    };
    await push('a', heavy);
    expect([world.ips('a'), world.ready()?.reason, world.ips('c')?.length]).toEqual([['10.0.0.1'], 'TooMany', 1000]);
    await push('b', heavy.slice(0, 500));
    await push('a', heavy);
    expect([world.ips('a')?.length, world.ready()?.reason]).toEqual([1000, 'Live']);
  });

  it('do not tell proxies that a service is empty when the registry is empty at the start', async () => {
    const world = await start([registry(), pool('a')], {});
    expect(world.content('a')?.discovery).toMatchObject([{ known: false }]);
    await world.pass(90_000);
    expect(world.content('a')?.discovery).toMatchObject([{ known: true }]);
  });

  it('leave out and count addresses that are invalid, unresolved or refused, and are not emptied by them', async () => {
    const bad = [
      ...at('127.0.0.1', '0.0.0.0', 'a b', 'x\r\n.test', '127.1', 'gone.test'),
      { ...at('10.0.0.9')[0], port: 0 },
    ];
    const world = await start([registry(), pool('a')], {
      a: [...at('10.0.0.1', '[FD00:0::1]'), ...(bad as Instance[])],
    });
    expect(world.ips('a')).toEqual(['10.0.0.1', 'fd00::1']);
    expect(await world.metrics.render()).toContain('easegress_registry_instances_ignored{registry="default/r"} 7');
    world.push('a', at('127.0.0.1'));
    await world.pass(250);
    expect(world.ips('a')).toEqual(['10.0.0.1', 'fd00::1']);
    expect(world.ready()).toMatchObject({
      reason: 'InstancesUnusable',
      message: expect.stringContaining('"a"') as unknown,
    });
    world.push('a', at('127.0.0.1', '10.0.0.2'));
    await world.pass();
    expect(world.ready()).toMatchObject({
      reason: 'Live',
      message: expect.stringContaining('of "a" are ignored') as unknown,
    });
  });

  it('follow the address of a host name, and keep it while DNS fails', async () => {
    const world = await start([registry(), pool('a')], { a: at('a.test') });
    expect(world.content('a')?.addresses).toMatchObject([{ ip: '10.0.1.1', host: 'a.test' }]);
    for (const answer of [['10.0.1.2'], []]) {
      world.names['a.test'] = answer;
      await world.pass(10_000);
      expect(world.ips('a')).toEqual(['10.0.1.2']);
    }
  });

  it('get their first list only when all of its names are resolved', async () => {
    const slow = Promise.withResolvers<string[]>();
    const world = await start([registry()], { a: at('a.test', 'slow.test') });
    world.names['slow.test'] = slow.promise;
    await world.apply(pool('a'));
    expect(world.content('a')?.discovery).toMatchObject([{ known: false }]);
    slow.resolve(['10.0.1.3']);
    await world.pass();
    expect(world.ips('a')).toEqual(['10.0.1.1', '10.0.1.3']);
  });

  it.each(['a b', '50%', 'g@@a/b:c', 'größe', 'x'.repeat(255)])('may name the service %s', async (name) => {
    const world = await start([registry(), pool('a', { serviceName: name })], { [name]: at('10.0.0.1') });
    expect(world.ips(name)).toEqual(['10.0.0.1']);
  });

  it('are forgotten with their objects', async () => {
    const objects = [registry(), pool('a')];
    const world = await start(objects, { a: at('10.0.0.1') });
    world.store.apply(objects.map((key) => ({ type: 'delete', key })));
    await world.pass();
    expect([world.store.list(), world.registries.tracked.size]).toEqual([[], 0]);
    expect(world.sessions[0]?.transport.signal.aborted).toBe(true);
  });
});

describe('a ServiceRegistry', () => {
  it('picks up a changed Secret, and keeps its instances while the Secret or the object is broken', async () => {
    const secret = (stringData: object): RawObject => rawObject('Secret', 's', { stringData });
    const auth = { token: { valueFrom: { secretKeyRef: { name: 's', key: 'token' } } } };
    const world = await start([registry({ auth }), secret({ token: 'one\n' }), pool('a')], { a: at('10.0.0.1') });
    await world.apply(secret({ token: 'two' }));
    expect(world.sessions.map(({ transport }) => transport.credentials.token)).toEqual(['one', 'two']);
    await world.apply(secret({}));
    expect([world.ips('a'), world.reasons()]).toEqual([['10.0.0.1'], ['Accepted', 'ValueNotFound', 'Refused']]);
    await world.pass(60_000);
    expect(await world.metrics.render()).toMatch(/easegress_registry_stale_seconds{registry="default\/r"} 60\b/);
    await world.apply(registry({ endpoints: [] }));
    expect([world.ips('a'), world.reasons()?.[0]]).toEqual([['10.0.0.1'], 'InvalidField']);
  });

  it('names each service with ignored instances once, and no other service', async () => {
    const listed = { a: at('10.0.0.1', 'no address'), b: at('10.0.0.2'), c: at('10.0.0.3', '0.0.0.0', '127.0.0.1') };
    const world = await start([registry(), pool('a'), pool('b'), pool('c')], listed);
    expect(world.ready()?.message).toMatch(/^Some instances of "a", "c" are ignored/);
  });

  it('names the services for which it has no instance', async () => {
    const world = await start([registry(), pool('a'), pool('ordrs')], { a: at('10.0.0.1') });
    expect(world.ready()?.message).toMatch(/^There is no instance of "ordrs"; check `serviceName`/);
    expect(await world.metrics.render()).toContain('easegress_registry_services_empty{registry="default/r"} 1');
    world.push('ordrs', at('10.0.0.2'));
    await world.pass();
    expect(world.ready()).toMatchObject({ status: 'True', message: '' });
  });

  it.each([
    ['Unreachable', 4000],
    ['BadResponse', 30_000],
  ] as const)(
    'is retried while it is %s, with pauses of at most %i ms, and keeps one status',
    async (reason, maxBackOffMs) => {
      const world = await start([registry({ endpoints: ['a.test:1', 'b.test:1'] }), pool('a')], {});
      const messages = new Set<string | undefined>();
      const attemptsIn = async (ms: number): Promise<number> => {
        const before = world.sessions.length;
        for (let step = 0; step < 40; step++) {
          await world.pass(ms / 40 - 40);
          messages.add(world.ready()?.message);
        }
        return world.sessions.length - before;
      };
      world.fault.reason = reason;
      world.sessions[0]?.fail(new RegistryError(reason, 'it fails'));
      await attemptsIn(maxBackOffMs * 20);
      messages.clear();
      // With jitter, a pause is between half the maximum and the maximum.
      const attempts = await attemptsIn(maxBackOffMs * 10);
      expect([attempts >= 8, attempts <= 21]).toEqual([true, true]);
      expect([...messages]).toEqual(['a.test:1: it fails (2 endpoints fail)']);
    },
  );

  it('is refused while its namespace has 64 older ones', async () => {
    const older = Array.from({ length: 64 }, (_, n) =>
      registry({}, { name: `z${n}`, createdAt: '2020-01-01T00:00:00Z' }),
    );
    const newer = [{}, { namespace: 'far' }].map((place) =>
      registry({}, { ...place, createdAt: '2021-01-01T00:00:00Z' }),
    );
    const world = await start([...older, ...newer, pool('a')], { a: at('10.0.0.1') });
    expect([world.reasons()?.[0], world.ips('a'), world.registries.accesses.size]).toEqual([
      'TooManyRegistries',
      [],
      65,
    ]);
    world.store.apply(older.slice(0, 1).map((key) => ({ type: 'delete', key })));
    await world.pass();
    expect(world.ips('a')).toEqual(['10.0.0.1']);
  });

  it('is not used if it has another class', async () => {
    const world = await start([registry({ className: 'other' }), pool('a')], { a: at('10.0.0.1') });
    expect([world.sessions, world.content('a')]).toEqual([[], undefined]);
  });

  it("may point into the cluster under strict tenancy only from the operator's namespace, and with a grant", async () => {
    const strict = { portMode: 'files', tenancy: 'strict', operatorNamespace: 'system' } as const;
    const objects = [
      registry(),
      registry({}, { namespace: 'system' }),
      pool('a'),
      pool('b', { serviceRegistry: 'system/r' }),
    ];
    const world = await start(objects, { a: at('10.0.0.1'), b: at('10.0.0.2') }, strict);
    const allows = [...world.registries.accesses].map(([key, access]) => [key, access.allows('10.0.0.5')]);
    expect(Object.fromEntries(allows)).toEqual({
      'ServiceRegistry/default/r': false,
      'ServiceRegistry/system/r': true,
    });
    expect(world.content('a')?.addresses).toMatchObject([{ outside: true }]);
    expect(world.content('b')).toBeUndefined();
    const group = 'easegress.megaease.com';
    const grant = {
      from: [{ group, kind: 'Pipeline', namespace: 'default' }],
      to: [{ group, kind: 'ServiceRegistry' }],
    };
    await world.apply(rawObject('ReferenceGrant', 'g', grant, { namespace: 'system' }));
    expect(world.content('b')?.addresses).toEqual([
      { ip: '10.0.0.2', port: 80, ready: true, terminating: false, from: 0 },
    ]);
  });
});
