// Checks two properties of compile on many small sets of objects: the result does not depend on history, and an invalid
// object affects only itself. The sets use few names, so that objects refer to each other, compete, and come and go.

import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { type CompileChange, type Compiler } from './compile.ts';
import type { CompiledUnit } from './result.ts';
import { createCompiler } from '#test/support/extensions.ts';

const servers = ['a', 'b', 'c'];
const backends = ['p', 'q', 'absent'];

const path = fc.oneof(
  fc.record({ pathPrefix: fc.constant('/'), backend: fc.constantFrom(...backends) }),
  fc.record({ path: fc.constantFrom('/x', 'no-slash'), backend: fc.constantFrom(...backends) }),
  fc.record({ backendPool: fc.constant({ servers: [{ url: 'http://127.0.0.1:9001' }] }) }),
  fc.record({ backendPool: fc.constant({ service: { name: 's', port: 'http' } }) }),
  fc.constant({ pathPrefix: '/none' }),
);
const rule = fc.record(
  { host: fc.constantFrom('a.io', '*.b.io', 'C.io', ''), paths: fc.array(path, { maxLength: 3 }) },
  { requiredKeys: ['paths'] },
);
const serverSpec = fc.record(
  {
    port: fc.constantFrom(8080, 8081, 'http'),
    keepAlive: fc.constantFrom(true, false, 'yes'),
    https: fc.boolean(),
    globalFilter: fc.constantFrom('', 'g', 'absent'),
    rules: fc.array(rule, { maxLength: 2 }),
    wrong: fc.constant(1),
  },
  { requiredKeys: ['port', 'rules'] },
);
const filter = fc.oneof(
  fc.constant({ name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200 }] }),
  fc.constant({ name: 'r', filterRef: { name: 'f' } }),
  fc.constant({ name: 'x', kind: 'Proxy', pools: [{ service: { name: 's', port: 80 } }] }),
  fc.constant({ name: 'x', kind: 'Proxy', pools: [{ servers: [{ url: 'https://a.test' }], retryPolicy: 'again' }] }),
  fc.constant({ name: 'x', kind: 'Nothing' }),
);
const pipelineSpec = fc.record(
  {
    filters: fc.array(filter, { minLength: 1, maxLength: 3 }),
    flow: fc.array(fc.record({ filter: fc.constantFrom('m', 'r', 'x', 'END') }), { maxLength: 2 }),
    resilience: fc.constant([{ name: 'again', kind: 'Retry' }]),
  },
  { requiredKeys: ['filters'] },
);

const object = fc.oneof(
  fc
    .record({ name: fc.constantFrom(...servers), spec: serverSpec })
    .map(({ name, spec }) => rawObject('HTTPServer', name, spec)),
  fc
    .tuple(fc.constantFrom('p', 'q'), pipelineSpec, fc.boolean())
    .map(([name, spec, imported]) => rawObject('Pipeline', name, spec, { imported })),
  fc
    .constantFrom<Record<string, unknown>[]>({ kind: 'Mock' }, { kind: 'Proxy', pools: [] })
    .map((spec) => rawObject('Filter', 'f', spec)),
  fc.record({ beforePipeline: pipelineSpec }).map((spec) => rawObject('GlobalFilter', 'g', spec)),
  fc.constantFrom(80, 81).map((port) => rawObject('Service', 's', { ports: [{ name: 'http', port }] })),
  fc
    .constantFrom('10.0.0.1', '10.0.0.2')
    .chain((address) =>
      fc
        .constantFrom('s-1', 's-2')
        .map((name) =>
          rawObject(
            'EndpointSlice',
            name,
            { addressType: 'IPv4', endpoints: [{ addresses: [address] }], ports: [{ name: 'http', port: 8080 }] },
            { labels: { 'kubernetes.io/service-name': 's' } },
          ),
        ),
    ),
);
const change: fc.Arbitrary<CompileChange> = fc.oneof(
  { weight: 4, arbitrary: object.map((one) => ({ type: 'upsert', object: one }) as const) },
  { weight: 1, arbitrary: object.map((one) => ({ type: 'delete', key: keyOf(one) }) as const) },
);

const upserts = (objects: readonly RawObject[]): CompileChange[] =>
  objects.map((one) => ({ type: 'upsert', object: one }));

/** The whole output of a compiler, serialized. */
function bytes(compiler: Compiler): string {
  const sorted = <T>(map: ReadonlyMap<string, T>): [string, T][] => [...map].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return canonicalJson([sorted(compiler.units()), sorted(compiler.diagnostics())]);
}

describe('compile', () => {
  it('gives the same result after any history as a single update with the remaining objects, in any order', async () => {
    const world = fc.array(fc.array(change, { maxLength: 4 }), { maxLength: 8 });
    await fc.assert(
      fc.property(world, fc.integer(), (batches, seed) => {
        const compiler = createCompiler();
        const reported = new Map<string, CompiledUnit>();
        const left = new Map<string, RawObject>();
        for (const [index, batch] of batches.entries()) {
          // Some of the work may be done in advance.
          const early = Math.abs(hashed(seed, String(index))) % 3;
          if (early > 0) compiler.prepare(batch);
          if (early > 1) compiler.advance(Math.abs(seed) % 8);
          const delta = compiler.update(early > 0 ? [] : batch);
          for (const name of delta.removes) expect(reported.delete(name)).toBe(true);
          for (const unit of delta.upserts) reported.set(unit.unit.name, unit);
          for (const one of batch) {
            if (one.type === 'delete') left.delete(one.key);
            else left.set(keyOf(one.object), one.object);
          }
        }
        expect(reported).toEqual(compiler.units());
        const shuffled = [...left.values()].toSorted((a, b) => hashed(seed, keyOf(a)) - hashed(seed, keyOf(b)));
        const fresh = createCompiler();
        // Uses copies, so that results cached by object identity are not reused.
        fresh.update(upserts(structuredClone(shuffled)));
        expect(bytes(compiler)).toBe(bytes(fresh));
      }),
      { numRuns: 300 },
    );
  });

  it('produces units that match their schemas and have no dangling references', async () => {
    await fc.assert(
      fc.property(fc.array(object, { maxLength: 8 }), (objects) => {
        const compiler = createCompiler();
        compiler.update(upserts(objects));
        for (const { unit } of compiler.units().values()) {
          expect(unitKinds[unit.kind].content.parse(unit.content)).toEqual(unit.content);
          if (unit.kind === 'owner') expect(compiler.units().has(unit.content.listener)).toBe(true);
        }
      }),
      { numRuns: 100 },
    );
  });

  it('keeps the units of objects that neither refer to a broken object nor compete for its host', async () => {
    await fc.assert(
      fc.property(soundWorld, fc.nat(), fc.nat(), (objects, which, how) => {
        const victim = objects[which % objects.length] as RawObject;
        const breaks = waysToBreak[victim.kind] ?? [];
        const broken = { ...victim, spec: (breaks[how % breaks.length] as Break)(victim.spec) };
        const compiler = createCompiler();
        compiler.update(upserts(objects));
        const before = new Map(compiler.units());
        compiler.update(upserts([broken]));
        expect(
          compiler
            .diagnostics()
            .get(keyOf(victim))
            ?.some(({ severity }) => severity === 'error') ?? victim.kind === 'EndpointSlice',
        ).toBe(true);
        const touched = relatives(objects, victim);
        const spared = (units: ReadonlyMap<string, CompiledUnit>): string[] =>
          [...units.values()]
            .filter(({ unit }) => unit.origins.every((origin) => !touched.has(keyOf(origin))))
            // The origin of a shared listener changes when its first server is removed; its content must not.
            .filter(({ unit }) => unit.kind !== 'listener')
            .map(({ unit }) => `${unit.name} ${unit.hash}`)
            .toSorted();
        expect(spared(compiler.units())).toEqual(spared(before));
        for (const { unit } of compiler.units().values()) {
          if (unit.kind !== 'listener') continue;
          expect(unit.content).toEqual(before.get(unit.name)?.unit.content);
        }
      }),
      { numRuns: 300 },
    );
  });
});

function hashed(seed: number, text: string): number {
  let sum = seed | 0;
  for (const letter of text) sum = Math.imul(sum ^ letter.charCodeAt(0), 16_777_619);
  return sum;
}

// ── valid sets of objects, and ways to break them ──

const hosts = ['a.io', 'b.io', 'c.io', '*.d.io'];

const soundWorld = fc
  .tuple(
    fc.uniqueArray(
      fc.record({
        name: fc.constantFrom('a', 'b', 'c', 'd'),
        host: fc.constantFrom(...hosts),
        backend: fc.constantFrom('p', 'q', 'r'),
        global: fc.boolean(),
      }),
      {
        selector: ({ name }) => name,
        minLength: 1,
        maxLength: 4,
      },
    ),
    fc.constantFrom<(string | null)[]>('p', 'q', null),
  )
  .map(([list, withFilter]): RawObject[] => [
    ...list.map(({ name, host, backend, global }) =>
      rawObject('HTTPServer', name, {
        port: 8080,
        ...(global ? { globalFilter: 'g' } : {}),
        rules: [
          {
            host,
            paths: [
              { path: '/x', backend },
              { pathPrefix: '/', backend: 'p' },
            ],
          },
        ],
      }),
    ),
    ...['p', 'q', 'r'].map((name) =>
      rawObject('Pipeline', name, {
        filters: [
          ...(withFilter === name ? [{ name: 'shared', filterRef: { name: 'f' } }] : []),
          {
            name: 'proxy',
            kind: 'Proxy',
            pools: [name === 'r' ? { service: { name: 's', port: 80 } } : { servers: [{ url: 'http://a.test' }] }],
          },
        ],
      }),
    ),
    rawObject('Filter', 'f', { kind: 'Mock' }),
    rawObject('GlobalFilter', 'g', { beforePipeline: { filters: [{ name: 'm', kind: 'Mock' }] } }),
    rawObject('Service', 's', { ports: [{ port: 80 }] }),
  ]);

type Break = (spec: Readonly<Record<string, unknown>>) => Record<string, unknown>;

const waysToBreak: Readonly<Record<string, readonly Break[]>> = {
  HTTPServer: [
    (spec) => ({ ...spec, port: 'http' }),
    (spec) => ({ ...spec, keepAliveTimeout: 'long' }),
    (spec) => ({ ...spec, caCertBase64: 'QQ==' }),
    (spec) => ({ ...spec, rules: 'none' }),
    (spec) => ({ ...spec, rules: [{ host: 'a b', paths: [] }] }),
  ],
  Pipeline: [
    (spec) => ({ ...spec, filters: [] }),
    (spec) => ({ ...spec, flow: [{ filter: 'nobody' }] }),
    (spec) => ({ ...spec, filters: [{ name: 'x', kind: 'Nothing' }] }),
  ],
  Filter: [() => ({ kind: 'Nothing' }), () => ({ kind: 'Mock', rules: 7 })],
  GlobalFilter: [() => ({}), () => ({ beforePipeline: { filters: 7 } })],
  Service: [() => ({ ports: [{ port: 'http' }] })],
};

/**
 * Keys of the objects that breaking `victim` may affect: those that refer to it, directly or not, or claim its host.
 */
function relatives(objects: readonly RawObject[], victim: RawObject): ReadonlySet<string> {
  const touched = new Set([keyOf(victim)]);
  const names = (one: RawObject, name: string): boolean => JSON.stringify(one.spec).includes(`"${name}"`);
  for (const kind of ['Pipeline', 'HTTPServer']) {
    for (const one of objects.filter((each) => each.kind === kind)) {
      if (objects.some((other) => touched.has(keyOf(other)) && other.kind !== one.kind && names(one, other.name))) {
        touched.add(keyOf(one));
      }
    }
  }
  // The endpoints of a Service are a unit only while a valid pipeline refers to them.
  for (const one of objects) if (one.kind === 'Service' && names(victim, one.name)) touched.add(keyOf(one));
  if (victim.kind === 'HTTPServer') {
    const host = hosts.find((each) => names(victim, each)) ?? '';
    for (const one of objects) if (one.kind === 'HTTPServer' && names(one, host)) touched.add(keyOf(one));
  }
  return touched;
}
