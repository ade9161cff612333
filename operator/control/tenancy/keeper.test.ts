// Tests the keeper together with compile, using in-memory storage and a clock that the tests advance.

import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { type CompileChange } from '#operator/compile/compile.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { hostRecordKind, shardOf } from '#operator/compile/tenancy/record.ts';
import { noNginxClass } from '#operator/dialects/ingress/nginx/annotations/options.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { conditionsOf } from '#operator/control/status/conditions.ts';
import { noAcks } from '#operator/fleet/publish/acks.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { hostRule, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { knativeIngress, publicRule } from '#test/support/fixtures/knative-manifests.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { fc } from '#test/support/property.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { HostKeeper } from './keeper.ts';
import { planShard, shardBytes, shardNames } from './shard.ts';
import { createCompiler, type TestOptions, readDocument } from '#test/support/extensions.ts';

const minute = 60_000;
const options = {
  portMode: 'files',
  tenancy: 'strict',
  ingress: { ...ingressOfFiles, nginx: { ...noNginxClass, className: 'nginx', config: {} } },
} satisfies TestOptions;
const read = (document: object): RawObject[] => [...readDocument(document, '').objects];

/** A stored text per shard, which outlives the operators of a test. */
class Shard {
  readonly name = 'shard';
  current = '';
  fails = false;
  writes = 0;
  private readonly listeners: (() => void)[] = [];

  text = (): string => this.current;
  onChange = (listener: () => void): number => this.listeners.push(listener);

  async write(text: string): Promise<boolean> {
    await Promise.resolve();
    if (this.fails) throw new Error('the storage is down');
    this.writes++;
    this.set(text);
    return true;
  }

  set(text: string): void {
    this.current = text;
    for (const listener of this.listeners) listener();
  }
}

const newStorage = (): Shard[] => shardNames.map(() => new Shard());

async function operator(
  objects: readonly RawObject[],
  { storage = newStorage(), leading = true, leftOut = new Set<string>() } = {},
) {
  const clock = new FakeClock();
  const compiler = createCompiler(options);
  let elected: (leading: boolean) => void = () => undefined;
  const leadership = {
    leading,
    mayWrite: () => leadership.leading,
    onChange(listener: typeof elected) {
      elected = listener;
      return () => undefined;
    },
  };
  const keeper = new HostKeeper({ storage, leadership, leftOut, clock, random: () => 1, log: logTo(() => undefined) });
  /** What each object has lost at any time. */
  const everLost = new Set<string>();
  const update = (changes: readonly CompileChange[]): void => {
    const { hostClaims = new Map(), diagnostics } = compiler.update(changes);
    keeper.take(hostClaims);
    for (const [key, found] of diagnostics)
      for (const { path } of found.filter(isAboutHost)) everLost.add(`${key} ${path}`);
  };
  const wait = async (ms = 0): Promise<void> => {
    clock.advance(ms);
    for (let passes = 0; passes < 4; passes++) {
      await turn();
      clock.advance(0);
    }
  };
  const progress = { store: { sequence: 0 }, loop: { sequence: 0 } };
  /** The shards that wait for a long compile. Null if none is running. */
  let waiting: CompileChange[] | null = null;
  keeper.follow((index, spec) => {
    const change = upsert(rawObject(hostRecordKind, String(index), spec, { namespace: '' }));
    progress.store.sequence++;
    if (waiting !== null) return void waiting.push(change);
    update([change]);
    progress.loop.sequence++;
  });
  update(objects.map(upsert));
  await keeper.start(progress);
  await wait();
  return {
    keeper,
    compiler,
    storage,
    everLost,
    wait,
    apply: (...changed: readonly RawObject[]) => (update(changed.map(upsert)), wait()),
    remove: (...gone: readonly RawObject[]) => (
      update(gone.map((one) => ({ type: 'delete', key: keyOf(one) }))),
      wait()
    ),
    /** Holds new shards back, as a compile in slices does. */
    beginCompile(this: void) {
      const shards: CompileChange[] = (waiting = []);
      return {
        prepare: () => compiler.prepare(shards),
        finish() {
          waiting = null;
          update(shards);
          progress.loop.sequence = progress.store.sequence;
          return wait(1000);
        },
      };
    },
    lead: () => (elected((leadership.leading = true)), wait()),
    assign: (area: string, namespace: string) => keeper.reassign({ area, namespace }).then(() => wait()),
    findings: (object: RawObject) => (compiler.diagnostics().get(keyOf(object)) ?? []).filter(isAboutHost),
    /** The namespaces with a rule for the host. */
    serves: (host: string): string => {
      const value = `"value":"${host.replace('*', '')}"`;
      const rules = [...compiler.units().values()].filter(({ unit }) => unit.kind === 'rule');
      const own = rules.filter(({ unit }) => JSON.stringify(unit.content).includes(value));
      return [...new Set(own.map(({ unit }) => unit.name.split('/')[2] ?? ''))].toSorted().join();
    },
  };
}

const upsert = (object: RawObject): CompileChange => ({ type: 'upsert', object });
const isAboutHost = ({ code }: { code: string }): boolean => code === 'HostNotGranted' || code === 'HostPending';
const aboutBackends = new Set(['PipelineNotFound', 'EndpointSliceUnusable']);
const at = (namespace: string, day: number) => ({ namespace, createdAt: `2026-01-0${day}T00:00:00Z` });

/** `day` 1 is the oldest. */
function server(namespace: string, day: number, ...hosts: readonly string[]): RawObject {
  const rules = hosts.map((host) => ({ host, paths: [{ pathPrefix: '/', backend: 'p' }] }));
  return rawObject('HTTPServer', `h${day}`, { port: 8080, rules }, at(namespace, day));
}

function ingress(namespace: string, day: number, ...hosts: readonly string[]): RawObject {
  return rawObject(
    'Ingress',
    `i${day}`,
    { rules: hosts.map((host) => hostRule(host, { '/': 's' })) },
    at(namespace, day),
  );
}

function route(namespace: string, day: number, ...hostnames: readonly string[]): RawObject {
  const parentRefs = [{ name: 'edge', namespace: 'ops' }];
  const spec = { parentRefs, hostnames, rules: [{ backendRefs: [{ name: 's', port: 80 }] }] };
  return rawObject('HTTPRoute', `r${day}`, spec, at(namespace, day));
}

function knative(namespace: string, day: number, ...hosts: readonly string[]): RawObject {
  const [object] = read(knativeIngress(`k${day}`, { rules: [publicRule(hosts, 's')] }));
  if (object === undefined) throw new Error('the manifest is invalid');
  return { ...object, ...at(namespace, day) };
}

/** The last host is an alias of the first. */
function aliased(namespace: string, day: number, ...hosts: readonly string[]): RawObject {
  const object = ingress(namespace, day, hosts[0] ?? '');
  const annotations = { 'nginx.ingress.kubernetes.io/server-alias': hosts.slice(1).join() };
  return { ...object, annotations, spec: { ...object.spec, ingressClassName: 'nginx' } };
}

function grant(from: string, namespace: string): RawObject {
  const kind = { group: 'easegress.megaease.com', kind: 'HTTPServer' };
  return rawObject('ReferenceGrant', from, { from: [{ ...kind, namespace: from }], to: [kind] }, { namespace });
}

const shared = [
  ...['a', 'b'].flatMap((namespace) => service('s', 1, { namespace })).flatMap(read),
  ...objectsFromYaml(`
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: easegress }
spec: { controllerName: megaease.com/ingress-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge, namespace: ops }
spec:
  gatewayClassName: easegress
  listeners: [{ name: http, port: 8080, protocol: HTTP, allowedRoutes: { namespaces: { from: All } } }]
`),
];

describe('a recorded host', () => {
  const kinds = [server, ingress, route, knative, aliased];
  const pairs = kinds.flatMap((older) => kinds.map((holder) => [older.name, holder.name, older, holder] as const));

  it.each(pairs)('is not taken by an edit of an older %s from a %s', async (_older, _holder, older, holder) => {
    const { apply, serves } = await operator([...shared, older('a', 1, 'a.test'), holder('b', 2, 'b0.test', 'b.test')]);
    expect(serves('b.test')).toBe('b');
    await apply(older('a', 1, 'a.test', 'a2.test', 'b.test'));
    expect(['a.test', 'a2.test', 'b.test'].map(serves)).toEqual(['a', 'a', 'b']);
  });

  it('is not taken by a wildcard above it, or by a name below it, and the webhook says so', async () => {
    const holder = server('b', 2, 'x.b.test', '*.c.test');
    const { apply, serves, findings, compiler } = await operator([server('a', 1, 'a.test'), holder]);
    const edited = server('a', 1, 'new.test', '*.b.test', 'x.c.test');
    const lost = ['spec.rules[1].host', 'spec.rules[2].host'];
    expect(compiler.lostHosts(edited).map(({ path }) => path)).toEqual(lost);
    await apply(edited);
    expect(['x.b.test', '*.c.test', '*.b.test', 'x.c.test'].map(serves)).toEqual(['b', 'b', '', '']);
    expect([findings(edited).map(({ path }) => path), findings(holder)]).toEqual([lost, []]);
  });

  it('gets no certificate from an Ingress of another namespace', async () => {
    const secret = read(tlsSecret('tls', testAuthority('hosts').server('b.test'))).map((one) => ({
      ...one,
      namespace: 'a',
    }));
    const own = ingress('a', 1, 'a.test');
    const tls = [{ secretName: 'tls', hosts: ['a.test', 'b.test'] }];
    const { compiler } = await operator([...secret, { ...own, spec: { ...own.spec, tls } }, server('b', 2, 'b.test')]);
    expect(compiler.units().get('certificate/a/tls/tls')?.unit.content).toMatchObject({ names: ['a.test'] });
  });

  it('stays with its holder after a restart, which writes nothing', async () => {
    const { storage, keeper } = await operator([server('b', 2, 'b.test')]);
    keeper[Symbol.dispose]();
    const { serves } = await operator([server('a', 1, 'b.test'), server('b', 2, 'b.test')], { storage });
    expect([serves('b.test'), storage.map(({ writes }) => writes)]).toEqual(['b', storage.map(() => 1)]);
  });

  it.each(['b.test', '*.test'])('is released after ten minutes without a claim: %s', async (host) => {
    const [holder, waiting] = [server('b', 2, host), server('a', 3, 'b.test')];
    const { apply, remove, wait, serves, findings, keeper } = await operator([holder, waiting]);
    await remove(holder);
    await wait(9 * minute);
    await apply(ingress('b', 4, host));
    await wait(9 * minute);
    expect(serves(host)).toBe('b');
    await remove(ingress('b', 4, host));
    await wait(10 * minute - 1);
    expect([serves('b.test'), keeper.counts]).toEqual(['', { held: 0, reserved: 1, unrecorded: 0 }]);
    expect(findings(waiting)[0]?.message).toContain(`belongs to namespace b, which keeps ${host} for 10 minutes`);
    await wait(1);
    expect([serves('b.test'), keeper.counts]).toEqual(['a', { held: 1, reserved: 0, unrecorded: 0 }]);
  });

  it('does not return to its former holder if it is released during a long compile', async () => {
    const { apply, assign, beginCompile, serves } = await operator([server('b', 2, 'b.test')]);
    await apply(server('a', 1, 'b.test'));
    const running = beginCompile();
    await assign('b.test', '');
    await running.finish();
    expect(serves('b.test')).toBe('a');
  });

  it('is not known to the webhook before the compile of its entry has finished', async () => {
    const { assign, beginCompile, compiler } = await operator([server('b', 2, 'b.test')]);
    const running = beginCompile();
    await assign('.shop.test', 'b');
    running.prepare();
    expect(compiler.lostHosts(server('a', 3, 'a.shop.test'))).toEqual([]);
    await running.finish();
    expect(compiler.lostHosts(server('a', 3, 'a.shop.test'))).toMatchObject([{ code: 'HostNotGranted' }]);
  });

  it('is not released while its namespace cannot be read', async () => {
    const { storage, keeper } = await operator([server('b', 2, 'b.test')]);
    keeper[Symbol.dispose]();
    const leftOut = new Set(['b']);
    const { wait, serves } = await operator([server('a', 1, 'b.test')], { storage, leftOut });
    await wait(30 * minute);
    expect(serves('b.test')).toBe('');
    leftOut.clear();
    await wait(10 * minute);
    expect(serves('b.test')).toBe('a');
  });

  it('passes without a gap to the namespace that shares it', async () => {
    const holder = server('a', 1, 'b.test');
    const { remove, wait, serves, everLost } = await operator([holder, server('b', 2, 'b.test'), grant('b', 'a')]);
    await remove(holder);
    await wait(10 * minute);
    expect([serves('b.test'), [...everLost]]).toEqual(['b', []]);
  });

  it('is released on time by a replica that became the leader meanwhile', async () => {
    const { storage, keeper } = await operator([server('b', 2, 'b.test')]);
    keeper[Symbol.dispose]();
    const { wait, lead, serves } = await operator([server('a', 3, 'b.test')], { storage, leading: false });
    await wait(11 * minute);
    expect(serves('b.test')).toBe('');
    await lead();
    expect(serves('b.test')).toBe('a');
  });

  it('below a wildcard is served only while the grant exists', async () => {
    const { apply, remove, serves } = await operator([server('ops', 2, '*.test'), grant('a', 'ops')]);
    await apply(server('a', 1, 'a.test'), server('b', 3, 'a.test'), grant('b', 'a'));
    expect(['*.test', 'a.test'].map(serves)).toEqual(['ops', 'a,b']);
    await remove(grant('a', 'ops'));
    expect(['*.test', 'a.test'].map(serves)).toEqual(['ops', '']);
    await apply(grant('a', 'ops'));
    expect(serves('a.test')).toBe('a,b');
  });

  it('does not end the wildcard above it when its namespace is deleted', async () => {
    const tenant = [server('a', 1, 'a.test'), grant('ops', 'a')];
    const { remove, serves } = await operator([...tenant, server('ops', 2, '*.test')]);
    await remove(...tenant);
    expect(serves('*.test')).toBe('ops');
  });

  it.each(['', '{"hosts":'])('is written again if its shard becomes %j', async (text) => {
    const { storage, apply, wait, serves } = await operator([server('b', 2, 'b.test')]);
    await apply(server('a', 1, 'b.test'));
    const shard = storage[shardOf('b.test')];
    const before = shard?.current;
    shard?.set(text);
    await wait();
    expect([serves('b.test'), shard?.current]).toEqual(['b', before]);
  });
});

describe('a new host', () => {
  it.each([server, ingress, route, knative])('is pending until it is recorded: %o', async (kind) => {
    const { storage, apply, wait, serves, compiler, keeper } = await operator([...shared, kind('a', 1, 'a.test')]);
    for (const shard of storage) shard.fails = true;
    const edited = kind('a', 1, 'a.test', 'new.test');
    await apply(edited);
    const diagnostics =
      compiler
        .diagnostics()
        .get(keyOf(edited))
        ?.filter(({ code }) => !aboutBackends.has(code)) ?? [];
    expect([serves('a.test'), serves('new.test'), diagnostics.map(({ code }) => code)]).toEqual([
      'a',
      '',
      ['HostPending'],
    ]);
    const conditions = conditionsOf({ generation: 1, diagnostics, units: new Map(), acks: noAcks, previous: [] });
    expect(conditions.map(({ status }) => status)).toEqual(['True', 'True', 'Unknown']);
    expect([keeper.failedWrites, keeper.counts.unrecorded, compiler.lostHosts(edited)]).toEqual([1, 1, []]);
    for (const shard of storage) shard.fails = false;
    await wait(1_000);
    expect(serves('new.test')).toBe('a');
  });

  it.each(['*.test', ''])(
    'does not wait if its requests would go to the wider rule %j of its namespace',
    async (wide) => {
      const { storage, apply, serves } = await operator([server('a', 1, wide)]);
      for (const shard of storage) shard.fails = true;
      await apply(server('a', 1, 'admin.test', wide));
      expect(serves('admin.test')).toBe('a');
    },
  );

  it('goes to the oldest of the objects that arrive together', async () => {
    const { apply, serves } = await operator([]);
    await apply(
      server('b', 3, 'x.test', 'y.t'),
      server('a', 2, 'x.test', '*.t'),
      server('c', 4, 'c.t'),
      grant('c', 'a'),
    );
    expect(['x.test', '*.t', 'y.t', 'c.t'].map(serves)).toEqual(['a', 'a', '', 'c']);
  });

  it('is refused if its namespace has used its share of the shard, which leaves room for others', async () => {
    const names = Array.from({ length: 30_000 }, (_, index) => `${index}.${'x'.repeat(60)}.test`);
    const [own = '', other = '', ...rest] = names.filter((name) => shardOf(name) === 0);
    const claim = { object: { kind: 'HTTPServer', namespace: 'a', name: 'old' }, seniority: '' };
    const plan = { claims: new Map(rest.map((name) => [name, claim])), isReleased: () => false, round: 1 };
    const filled = planShard({ hosts: [], full: [] }, plan);
    expect([filled.full, JSON.stringify(filled.hosts).length <= shardBytes.ofNamespace + 1]).toEqual([['a'], true]);
    // Hosts that are already served when recording begins are all kept.
    expect(planShard(null, plan).hosts).toHaveLength(rest.length);
    const storage = newStorage();
    storage[0]?.set(JSON.stringify(filled));
    const { serves, findings } = await operator([server('a', 1, own), server('b', 2, other)], { storage });
    expect([serves(own), serves(other)]).toEqual(['', 'b']);
    expect(findings(server('a', 1))[0]?.message).toContain('has no more room for namespace a');
  });
});

describe('an administrator', () => {
  it('moves a host at once, also from below a wildcard, and changes no other', async () => {
    const { assign, serves } = await operator([server('a', 1, 'x.t', '*.u'), server('b', 2, 'x.t', 'x.u', '*.t')]);
    await assign('x.u', 'b');
    await assign('.t', 'b');
    expect(['x.t', '*.t', 'x.u', '*.u'].map(serves)).toEqual(['a', 'b', 'b', 'a']);
    await assign('x.t', 'b');
    expect(serves('x.t')).toBe('b');
  });

  it('gives the new holder ten minutes to claim a host, or frees it', async () => {
    const { assign, wait, serves } = await operator([server('a', 1, 'x.t', 'y.t')]);
    await assign('x.t', 'b');
    await assign('y.t', 'b');
    await wait(9 * minute);
    await assign('y.t', '');
    expect(['x.t', 'y.t'].map(serves)).toEqual(['', 'a']);
    await wait(minute);
    expect(serves('x.t')).toBe('a');
  });
});

describe('whatever the tenants claim', () => {
  const hosts = ['x.a.t', 'y.a.t', 'x.b.a.t', 'b.a.t', '*.a.t', '*.b.a.t', '*.t', 'x.u'];
  const namespace = fc.constantFrom('a', 'b', 'c');
  const claimed = fc.uniqueArray(fc.constantFrom(...hosts), { minLength: 1, maxLength: 3 });
  const servers = fc.array(fc.tuple(namespace, claimed), { minLength: 2, maxLength: 6 });
  const grants = fc.array(fc.tuple(namespace, namespace), { maxLength: 3 });
  const edits = fc.array(fc.tuple(fc.nat(5), fc.constantFrom(...hosts)), { maxLength: 4 });

  it('the first record changes nothing, an added host never displaces another, and a restart compiles the same result', async () => {
    const property = fc.property(servers, grants, edits, async (list, granted, added) => {
      const all = list.map(([tenant, own]) => ({ tenant, own: [...own] }));
      const objects = () => [
        ...all.map(({ tenant, own }, index) => server(tenant, index + 1, ...own)),
        ...granted.map(([from, to]) => grant(from, to)),
      ];
      const before = await operator(objects(), { leading: false });
      const running = await operator(objects());
      expect([running.everLost, running.compiler.units()]).toEqual([before.everLost, before.compiler.units()]);
      const holders = () =>
        hosts.flatMap((host) =>
          running
            .serves(host)
            .split(',')
            .filter(Boolean)
            .map((by) => `${host} ${by}`),
        );
      for (const [index, host] of added) {
        const served = holders();
        all[index % all.length]?.own.push(host);
        await running.apply(...objects());
        expect(holders()).toEqual(expect.arrayContaining(served));
      }
      const restarted = await operator(objects(), { storage: running.storage, leading: false });
      expect(restarted.compiler.units()).toEqual(running.compiler.units());
      expect(running.keeper.counts).toMatchObject({ reserved: 0, unrecorded: 0 });
    });
    await fc.assert(property, { numRuns: 25 });
  });
});
