import { describe, expect, it } from 'vitest';
import { ingressFaults } from './bounds.ts';
import { readIngress } from './read-ingress.ts';

const backend = { service: { name: 's', port: { number: 80 } } };

function rules(count: number, paths = 1): object[] {
  return many(count, (i) => ({
    host: `h${i}.test`,
    http: { paths: many(paths, (j) => ({ path: `/p${j}`, pathType: 'Prefix', backend })) },
  }));
}

function many<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

describe('an Ingress at its limits', () => {
  it('is read unchanged', () => {
    const spec = { rules: rules(1000, 2), tls: many(1000, (i) => ({ hosts: [`h${i}.test`, `i${i}.test`] })) };
    expect(ingressFaults(spec)).toEqual([]);
    const { value } = readIngress(spec, {});
    expect([value?.closed, value?.rules.length, value?.closedHosts]).toEqual([false, 1000, []]);
  });

  it.each<unknown>([null, 'x', [], { rules: 1, tls: 'x' }, { rules: [null, { http: { paths: 1 } }], tls: [[]] }])(
    'has no limit faults if its spec has another shape: %j',
    (spec) => expect(ingressFaults(spec)).toEqual([]),
  );
});

describe('an Ingress that exceeds its limits', () => {
  it.each<[string, { rules: object[]; tls?: object[] }, string, string]>([
    ['rules', { rules: rules(1001) }, 'spec.rules', '`rules` has 1001 entries; expected at most 1000'],
    ['bare hosts', { rules: many(90_000, (i) => ({ host: `h${i}.t` })) }, 'spec.rules', 'has 90000 entries'],
    [
      'paths',
      { rules: rules(3, 1000) },
      'spec.rules',
      'the paths of all `rules` have 3000 entries; expected at most 2000',
    ],
    ['TLS entries', { rules: rules(1), tls: many(1001, () => ({ secretName: 's' })) }, 'spec.tls', '`tls` has 1001'],
    [
      'hosts of TLS entries',
      { rules: rules(1), tls: many(3, (i) => ({ hosts: many(900, (j) => `h${i}-${j}.t`) })) },
      'spec.tls',
      'the hosts of all `tls` have 2700 entries; expected at most 2000',
    ],
  ])('is reported for too many %s, and keeps its hosts closed', (_, spec, path, text) => {
    const { value, findings } = readIngress(spec, {});
    expect(findings.map((found) => found.path.join('.'))).toEqual([path]);
    expect(findings[0]?.message).toContain(text);
    expect(findings[0]?.message).toContain('so all of its hosts answer 503; split the Ingress into several');
    expect([value?.closed, value?.rules, value?.tls]).toEqual([true, [], []]);
    expect(value?.closedHosts).toHaveLength(spec.rules.length);
  });

  it('keeps each host once with all of its paths, and the catch-all host if a rule names none', () => {
    const http = (path: unknown, pathType: unknown) => ({ http: { paths: [{ path, pathType }, { path: 'x' }, 5] } });
    const configured = [
      { host: 'A.t', ...http('/a', 'Exact') },
      { host: 'a.t', ...http('/b', 'ImplementationSpecific') },
      { host: 'a_b', ...http('/', 'Prefix') },
      { host: 7 },
      null,
    ];
    const { value } = readIngress({ rules: [...configured, ...many(1000, () => ({ host: 'z.t' }))] }, {});
    const paths = [
      { type: 'Exact', path: '/a' },
      { type: 'Prefix', path: '/b' },
    ];
    expect(value?.closedHosts).toEqual([
      { host: 'a.t', paths },
      { host: 'z.t', paths: [] },
    ]);
    expect(value?.defaultBackend).toEqual({ kind: 'unreadable' });
    const named = readIngress({ rules: many(1001, () => ({ host: 'z.t' })) }, {});
    expect(named.value?.defaultBackend).toBe(null);
  });
});
