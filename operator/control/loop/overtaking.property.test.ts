// Runs the real loop and compiler on a fake clock, on which every compile step takes so long that almost every compile
// is interrupted. Changes, reviews of the webhook and faults arrive between the slices.

import { describe, expect, it } from 'vitest';
import { optionsOf } from '#test/support/extensions.ts';
import { edge, edgeGateway, edgeRoute } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { fc } from '#test/support/property.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { createCompiler } from '#operator/compile/compile.ts';
import type { Graph } from '#operator/compile/engine/graph.ts';
import { changedKey, type CompileChange } from '#operator/compile/bugs.ts';
import { knownObject } from '#operator/compile/known-object.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { createStore } from '#operator/control/store.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { startLoop } from './loop.ts';

const raw = (fields: Record<string, unknown> | undefined) => objectsFromYaml(manifest(fields ?? {}))[0] as RawObject;
const slice = (name: string, port: number) => raw(service(name, port)[1]);
const web = (name: string, backend: string, meta = {}) =>
  raw(ingress(name, { rules: [hostRule(name, { '/': backend })] }, meta));
const policy = (name: string, target: object, settings: object) =>
  raw(object('BackendPolicy', name, { targetRefs: [target], ...settings }));
const broken = { annotations: { 'easegress.ingress.kubernetes.io/broken': 'yes' }, labels: { broken: 'yes' } };
const app = { kind: 'Service', name: 'app' };

const base = [
  ...[...service('app', 1), ...service('other', 1), edgeGateway(8080), edgeRoute('route')].map(raw),
  web('a', 'app'),
  web('b', 'other'),
];
const slices = ['app', 'other', 'late'].flatMap((name) => [1, 2, 3].map((port) => slice(name, port)));
const others = [
  ...['app', 'late'].flatMap((name) =>
    [
      { ports: [{ name: 'http', port: 80 }] },
      { ports: [{ name: 'http', port: 80, appProtocol: 'https' }], sessionAffinity: 'ClientIP' },
      { ports: [{ name: 'metrics', port: 90 }] },
    ].map((spec) => ({ ...raw(service(name, 1)[0]), spec })),
  ),
  ...['a', 'b', 'c'].flatMap((name) => [web(name, 'app'), web(name, 'late')]),
  ...[app, edge, { kind: 'Ingress', name: 'a' }].flatMap((target) =>
    ['p', 'q'].flatMap((name) => [policy(name, target, { retry: {} }), policy(name, target, { connectTimeout: '3s' })]),
  ),
];
/** Compile throws while it has one of these objects. */
const faulty = [
  web('a', 'other', broken),
  { ...slice('other', 9), labels: { ...slice('other', 9).labels, broken: 'yes' } },
];

function fresh(objects: Iterable<RawObject>) {
  const compiler = createCompiler(optionsOf());
  compiler.update(Array.from(objects, (one) => ({ type: 'upsert', object: one })));
  return compiler;
}

function apply(objects: Map<string, RawObject>, changes: readonly CompileChange[]): Map<string, RawObject> {
  for (const change of changes) {
    if (change.type === 'delete') objects.delete(change.key);
    else objects.set(changedKey(change), change.object);
  }
  return objects;
}

async function start(onPublished: (units: ReadonlyMap<string, CompiledUnit>) => void = () => {}) {
  let now = 0;
  const timers = new Set<{ at: number; run: () => void }>();
  const timer = (ms: number, run: () => void) => {
    const entry = { at: now + ms, run };
    timers.add(entry);
    return () => void timers.delete(entry);
  };
  /** Runs the next timer, and returns false if there is none. */
  const tick = (): boolean => {
    const [next] = [...timers].toSorted((a, b) => a.at - b.at);
    if (next === undefined) return false;
    timers.delete(next);
    now = Math.max(now, next.at);
    next.run();
    return true;
  };
  let graph: Graph;
  const options = optionsOf();
  const compiler = createCompiler({
    ...options,
    hooks: [...options.hooks, { start: (started) => void (graph = started as Graph) }],
    trace() {
      if (faulty.some((one) => knownObject(graph, keyOf(one))?.raw.labels['broken'])) throw new Error('a bug');
    },
    onBug: () => {},
  });
  const store = createStore();
  /** What proxies have, and the objects of all compiles that have finished. */
  const [published, compiled] = [new Map<string, CompiledUnit>(), new Map<string, RawObject>()];
  const loop = startLoop({
    store,
    source: {
      start: async (emit) =>
        emit([...base.map((one) => ({ type: 'upsert', object: one }) as const), { type: 'synced' }]),
      [Symbol.asyncDispose]: async () => {},
    },
    compile(changes, waiting, edits) {
      apply(
        compiled,
        changes.filter((change) => change.type === 'delete' || !faulty.includes(change.object)),
      );
      return compiler.update(changes, waiting, edits);
    },
    overtake: (changes, edits) => compiler.overtake(changes, edits),
    slices: {
      prepare: (changes) => compiler.prepare(changes),
      advance() {
        now += 100;
        return compiler.advance(1);
      },
    },
    isLive: (kind) => compiler.isLive(kind),
    publish({ upserts, removes }) {
      for (const name of removes) expect(published.delete(name)).toBe(true);
      for (const unit of upserts) published.set(unit.unit.name, unit);
      onPublished(published);
    },
    status: () => {},
    clock: { now: () => now, timer },
    log: silent,
  });
  while (tick());
  await loop.started;
  const put = (one: RawObject) => store.apply([{ type: 'upsert', object: one }]);
  return { loop, store, compiler, published, compiled, tick, put };
}

const isEndpoints = ({ unit }: CompiledUnit) => unit.kind === 'endpoints';
const only = (units: ReadonlyMap<string, CompiledUnit>, wanted: (unit: CompiledUnit) => boolean) =>
  new Map([...units].filter(([, unit]) => wanted(unit)));

const hasAddresses = (compiled?: CompiledUnit) =>
  compiled?.unit.kind === 'endpoints' && compiled.unit.content.addresses.length > 0;

/** Whether the Ingress leads to an endpoint. */
function isServed(units: ReadonlyMap<string, CompiledUnit>, name: string): boolean {
  const leadsToEndpoint = (compiled?: CompiledUnit): boolean =>
    compiled !== undefined &&
    (hasAddresses(compiled) || unitReferences(compiled.unit).some((next) => leadsToEndpoint(units.get(next))));
  return leadsToEndpoint(units.get(`rule/Ingress/default/${name}/${name}`));
}

function events(objects: readonly RawObject[]): fc.Arbitrary<ObjectEvent> {
  return fc
    .tuple(fc.constantFrom(...objects), fc.nat(4))
    .map(([one, turn]) => (turn === 4 ? { type: 'delete', key: one } : { type: 'upsert', object: one }));
}

function histories(...kinds: (readonly RawObject[])[]) {
  const batch = fc.array(fc.oneof(...kinds.map(events)), { minLength: 1, maxLength: 3 });
  return fc.array(fc.tuple(batch, fc.nat(6)), { minLength: 3, maxLength: 8 });
}

describe('a compile in slices', () => {
  it('publishes the newest endpoints at once, for the published Services, and nothing else of an unfinished change', async () => {
    let overtaken = 0;
    const candidate = web('new', 'late');
    const property = fc.property(histories(slices, others), async (history) => {
      const { loop, store, compiler, published, compiled, tick } = await start();
      const check = (): void => {
        const whole = fresh(compiled.values());
        const rest = [...compiled.values()].filter(({ kind }) => kind !== 'EndpointSlice');
        const newest = only(fresh([...rest, ...store.list('EndpointSlice')]).units(), isEndpoints);
        for (const [name, unit] of newest) {
          const kept = published.get(name);
          if (!loop.quiet && !hasAddresses(unit) && hasAddresses(kept)) newest.set(name, kept as CompiledUnit);
        }
        expect(published).toEqual(new Map([...whole.units(), ...newest]));
        expect(compiler.units()).toEqual(published);
        expect(compiler.diagnostics()).toEqual(whole.diagnostics());
        expect(compiler.preview(candidate, 500)).toEqual(whole.preview(candidate, 500));
        expect(compiler.lostHosts(candidate)).toEqual(whole.lostHosts(candidate));
        for (const one of others) expect(compiler.object(keyOf(one))).toEqual(whole.object(keyOf(one)));
        if ([...newest].some(([name, { unit }]) => unit.hash !== whole.units().get(name)?.unit.hash)) overtaken++;
      };
      for (const [batch, ticks] of history) {
        store.apply(batch);
        check();
        for (let left = ticks; left > 0; left--) tick();
        check();
      }
      while (tick());
      expect([loop.quiet, loop.sequence]).toEqual([true, store.sequence]);
      expect(published).toEqual(fresh(structuredClone(store.list())).units());
    });
    await fc.assert(property, { numRuns: 15 });
    expect(overtaken).toBeGreaterThan(0);
  });

  it('never leaves a route without endpoints if the route has some before and after each change', async () => {
    const policies = others.filter(({ kind }) => kind === 'BackendPolicy');
    const between = fc.tuple(fc.array(events(policies), { maxLength: 1 }), fc.nat(12));
    const move = fc.tuple(fc.boolean(), fc.array(between, { minLength: 5, maxLength: 5 }));
    const property = fc.property(fc.array(move, { minLength: 1, maxLength: 3 }), async (moves) => {
      const served: boolean[] = [];
      const { store, published, tick } = await start((units) => served.push(isServed(units, 'a')));
      let former = 'app';
      for (const [index, [isSliceFirst, pauses]] of moves.entries()) {
        const next = `app-${index}`;
        const deleted = service(former, 1).map(raw);
        const steps = [
          ...[...service(next, 1).map(raw), web('a', next)].map((one) => ({ type: 'upsert', object: one }) as const),
          ...(isSliceFirst ? deleted.toReversed() : deleted).map((key) => ({ type: 'delete', key }) as const),
        ];
        for (const [position, [unrelated, ticks]] of pauses.entries()) {
          store.apply([...unrelated, ...steps.slice(position, position + 1)]);
          for (let left = ticks; left > 0; left--) tick();
        }
        former = next;
      }
      while (tick());
      expect(served).not.toContain(false);
      expect(published).toEqual(fresh(structuredClone(store.list())).units());
    });
    await fc.assert(property, { numRuns: 40 });
  });

  it('empties a Service at once while only edits of other namespaces wait', async () => {
    const { loop, store, published, put } = await start();
    put(web('far', 'app', { namespace: 'other' }));
    store.apply([{ type: 'delete', key: slice('app', 1) }]);
    expect([loop.quiet, isServed(published, 'a'), isServed(published, 'b')]).toEqual([false, false, true]);
  });

  it('undoes a change that throws, and publishes nothing of it but endpoints', async () => {
    const property = fc.property(histories(slices, others, faulty), async (history) => {
      const { store, published, compiled, tick } = await start();
      const isVersioned = (unit: CompiledUnit) => !isEndpoints(unit);
      for (const [batch, ticks] of history) {
        // The objects that throw always have an earlier version to go back to.
        store.apply(
          batch.filter((event) => event.type !== 'delete' || !faulty.some((one) => keyOf(one) === keyOf(event.key))),
        );
        for (let left = ticks; left > 0; left--) tick();
        expect(only(published, isVersioned)).toEqual(only(fresh(compiled.values()).units(), isVersioned));
      }
      while (tick());
      expect(published).toEqual(fresh(compiled.values()).units());
    });
    await fc.assert(property, { numRuns: 30 });
  });

  it('finishes although endpoints change between all slices', async () => {
    const { compiled, tick, put } = await start();
    put(policy('p', app, { retry: {} }));
    put(policy('q', edge, { retry: {} }));
    for (let port = 2; port < 200 && !compiled.has('BackendPolicy/default/q'); port++) {
      put(slice('app', port));
      tick();
    }
    expect(compiled.has('BackendPolicy/default/q')).toBe(true);
  });

  it('is neither quiet nor settled between slices, and publishes nothing after a stop', async () => {
    const { loop, store, published, tick, put } = await start();
    const before = new Map(published);
    put(policy('p', app, { retry: {} }));
    expect([loop.quiet, loop.sequence < store.sequence]).toEqual([false, true]);
    loop[Symbol.dispose]();
    put(slice('app', 2));
    expect([tick(), published]).toEqual([false, before]);
  });
});
