// A host that is claimed but cannot be served responds with 503. No other object can take it over by waiting for a
// mistake, whether by claiming the same host, through a wildcard, or as the default backend.

import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { maxUnitBytes } from '#proxy/common/contract/messages.ts';
import { type Json, mutated } from '#test/support/fixtures/mutations.ts';
import { fleetCompiler } from '#test/support/harness/fleet-compiler.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { routerOf } from '#test/support/harness/routed.ts';

const port = 'listener/default/*:80';
const backend = { service: { name: 's', port: { number: 80 } } };
const paths = [{ path: '/', pathType: 'Prefix', backend }];
const open = [{ backend: 'p' }];

function many<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

const victim = (kind: string, spec: Record<string, unknown>): RawObject =>
  rawObject(kind, 'shop', spec, { namespace: 'victim', createdAt: '2026-01-01T00:00:00Z' });

/** A newer, valid object that tries to take the victim's hosts. */
function waiting(kind: string, host: string, name: string): RawObject {
  const rule = host === '' ? {} : { host };
  const spec =
    kind === 'Ingress' ? { rules: [{ ...rule, http: { paths } }] } : { port: 80, rules: [{ ...rule, paths: open }] };
  return rawObject(kind, name, spec, { namespace: 'evil', createdAt: '2026-02-01T00:00:00Z' });
}

const around = [
  rawObject('Service', 's', { ports: [{ port: 80 }] }, { namespace: 'evil' }),
  rawObject('Pipeline', 'p', { filters: [{ name: 'm', kind: 'Mock' }] }, { namespace: 'evil' }),
  waiting('Ingress', '', 'any'),
  waiting('Ingress', '*.test', 'label'),
  waiting('HTTPServer', '', 'any'),
  waiting('HTTPServer', '*.test', 'suffix'),
];

function isMapping(value: unknown): value is Record<string, Json> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** On a host, an Ingress only holds the paths that it declares there. */
function states(kind: string, rule: Record<string, Json>, host: string): boolean {
  const configured = isMapping(rule['http']) ? rule['http']['paths'] : null;
  const all =
    kind === 'HTTPServer' ||
    (Array.isArray(configured) && configured.some((path) => isMapping(path) && path['path'] === '/'));
  return rule['host'] === host && all;
}

const hostRules = (count: number) => many(count, (i) => ({ host: `h${i}.test`, paths: open }));
const ingressRules = (count: number, each = paths) =>
  many(count, (i) => ({ host: `h${i}.test`, http: { paths: each } }));

describe('hosts of an object that cannot be served', () => {
  it.each<[string, string, Record<string, unknown>]>([
    ['a field is wrong', 'HTTPServer', { port: 80, rules: hostRules(10), clientMaxBodySize: 'x' }],
    ['a protecting field is misspelt', 'HTTPServer', { port: 80, rules: hostRules(10), ipFilters: {} }],
    ['it is at odds with its port', 'HTTPServer', { port: 80, rules: hostRules(10), maxConnections: 7 }],
    ['it has too many rules', 'HTTPServer', { port: 80, rules: hostRules(1001) }],
    ['it has too many rules', 'HTTPServer', { port: 80, routerKind: 'RadixTree', rules: hostRules(1001) }],
    [
      'it has too many hosts',
      'HTTPServer',
      { port: 80, rules: many(300, (r) => ({ hosts: many(200, (h) => ({ value: `h${r * 200 + h}.test` })) })) },
    ],
    [
      'it has too many expressions',
      'HTTPServer',
      { port: 80, rules: hostRules(10).map((rule) => ({ ...rule, paths: many(200, () => ({ pathRegexp: 'a' })) })) },
    ],
    ['it has too many rules', 'Ingress', { rules: ingressRules(12_000) }],
    [
      'it has too many paths',
      'Ingress',
      {
        rules: ingressRules(
          30,
          many(100, (i) => ({ path: `/p${i}`, pathType: 'Prefix', backend })),
        ),
      },
    ],
    [
      'it has more paths than can be sent',
      'Ingress',
      {
        rules: ingressRules(
          3,
          many(8000, (i) => ({ path: `/p${i}`, pathType: 'Prefix', backend })),
        ),
      },
    ],
    ['it has too many TLS entries', 'Ingress', { rules: ingressRules(10), tls: many(1001, () => ({})) }],
  ])('go to no other object when %s (%s)', (_, kind, spec) => {
    const configured = (spec['rules'] as unknown[]).length === 300 ? 60_000 : (spec['rules'] as unknown[]).length;
    const asked = [0, 1, Math.floor(configured / 2), configured - 1].map((i) => `h${i}.test`);
    // Every second host is claimed by name, the rest by wildcards.
    const same = asked.flatMap((host, i) => (i % 2 === 0 ? [] : [waiting(kind, host, `same${i}`)]));
    const compiler = fleetCompiler([...around, ...same]);
    const before = routerOf(compiler.units(), port);
    for (const host of asked) expect(before({ host, target: '/p1' })).toMatch(/^pipeline\/.*evil/);
    compiler.update([{ type: 'upsert', object: victim(kind, spec) }]);
    const after = routerOf(compiler.units(), port);
    for (const host of asked) expect([host, after({ host, target: '/p1' })]).toEqual([host, '503']);
    for (const { bytes } of compiler.units().values()) expect(bytes).toBeLessThan(maxUnitBytes);
    compiler.update([{ type: 'delete', key: `${kind}/victim/shop` }]);
    expect(routerOf(compiler.units(), port)({ host: 'h0.test', target: '/p1' })).toMatch(/^pipeline\/.*evil/);
  });
});

describe('an object with arbitrary errors', () => {
  const names = ['a.test', 'b.test', 'c.test'];
  const fields = { ipFilter: { blockByDefault: true }, maxConnections: 10_240, accessLogFormat: 'x' };
  const server = { port: 80, ...fields, rules: names.map((host) => ({ host, paths: open })) };
  const ingress = { defaultBackend: backend, rules: names.map((host) => ({ host, http: { paths } })), tls: [{}] };

  it.each<[string, Json]>([
    ['HTTPServer', server],
    ['Ingress', ingress],
  ])('keeps every host that can still be read from it: %s', async (kind, spec) => {
    const compiler = fleetCompiler([...around, ...names.map((host) => waiting(kind, host, host))]);
    await fc.assert(
      fc.property(fc.array(fc.nat(0xffff), { minLength: 2, maxLength: 8 }), (chosen) => {
        const wrong = mutated(spec, chosen);
        fc.pre(isMapping(wrong) && (kind === 'Ingress' || wrong['port'] === 80));
        compiler.update([{ type: 'upsert', object: victim(kind, wrong) }]);
        const route = routerOf(compiler.units(), port);
        const rules = Array.isArray(wrong['rules']) ? wrong['rules'].filter(isMapping) : [];
        for (const host of names.filter((name) => rules.some((rule) => states(kind, rule, name)))) {
          expect(route({ host, target: '/' }), JSON.stringify(wrong)).not.toContain('evil');
        }
      }),
      { numRuns: 400 },
    );
  });
});

describe('an Ingress that exceeds its limits', () => {
  const crowd = victim('Ingress', {
    rules: [...ingressRules(1100), { host: 'old.test', http: { paths: [{ ...paths[0], path: '/x' }] } }],
  });
  const older = { ...waiting('Ingress', 'old.test', 'older'), createdAt: '2025-01-01T00:00:00Z' };

  it('takes nothing from an older Ingress, and keeps its own paths on the same host', () => {
    const route = routerOf(fleetCompiler([...around, older, crowd]).units(), port);
    expect(route({ host: 'old.test', target: '/' })).toMatch(/^pipeline\/Ingress\/evil\/older/);
    expect(route({ host: 'old.test', target: '/x/y' })).toBe('503');
  });

  it('compiles to the same result regardless of history', () => {
    const compiler = fleetCompiler([crowd, older, ...around]);
    compiler.update([
      { type: 'delete', key: 'Ingress/evil/older' },
      { type: 'delete', key: 'Ingress/victim/shop' },
      { type: 'upsert', object: crowd },
    ]);
    expect([...compiler.units().keys()].toSorted()).toEqual(
      [
        ...fleetCompiler([...around, crowd])
          .units()
          .keys(),
      ].toSorted(),
    );
  });

  it('leaves its challenges to its own namespace', () => {
    const challenge = [{ path: '/.well-known/acme-challenge/x', pathType: 'Exact', backend }];
    const thief = rawObject(
      'Ingress',
      'thief',
      { rules: [{ host: 'h1050.test', http: { paths: challenge } }] },
      { namespace: 'evil' },
    );
    const found = fleetCompiler([...around, crowd, thief])
      .diagnostics()
      .get('Ingress/evil/thief');
    expect(found?.map(({ code }) => code)).toEqual(['ChallengeNotAllowed']);
  });
});
