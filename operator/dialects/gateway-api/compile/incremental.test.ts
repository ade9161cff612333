import { expect, it } from 'vitest';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

type Pick = <T>(...choices: readonly T[]) => T;

/** Makes the same choices in every run. */
function picker(seed: number): Pick {
  let state = seed;
  return (...choices) => {
    state = (state * 48_271) % 2_147_483_647;
    return choices[state % choices.length] as (typeof choices)[number];
  };
}

function someObject(pick: Pick): RawObject {
  const meta = { namespace: pick('a', 'b') };
  const name = pick('x', 'y');
  const host = (): string => pick('s.io', '*.io', 't.s.io', '*.s.io');
  const listener = (section: string) => ({
    name: section,
    port: pick(8080, 8080, 8443, 9000),
    ...pick({ protocol: 'HTTP' }, { protocol: 'HTTP' }, { protocol: 'HTTPS', tls: { certificateRefs: [{ name }] } }),
    ...pick({}, { hostname: host() }),
    allowedRoutes: { namespaces: { from: pick('All', 'All', 'Same') } },
  });
  const path = pick('/', '/p');
  const extensionRef = { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'x' };
  const parentRef = { name: pick('x', 'y'), namespace: pick('a', 'b') };
  const route = {
    parentRefs: [{ ...parentRef, ...pick({}, {}, { sectionName: 'one' }, { kind: 'ListenerSet' }) }],
    hostnames: pick([], [host()], [host(), host()]),
    rules: [
      {
        matches: [{ path: { value: path } }],
        filters: pick([], [{ type: 'ExtensionRef', extensionRef }]),
        backendRefs: [{ name: 'x', namespace: pick('a', 'b'), port: 80 }],
      },
    ],
  };
  const paths = [{ path, pathType: 'Prefix', backend: { service: { name: 'x', port: { number: 80 } } } }];
  const grant = {
    from: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', namespace: pick('a', 'b') }],
    to: [{ group: '', kind: 'Service' }],
  };
  const policy = {
    targetRefs: [{ group: '', kind: 'Service', name: 'x' }],
    validation: { hostname: pick('s.io', 't.io'), wellKnownCACertificates: 'System' },
  };
  const gateway = {
    gatewayClassName: pick('easegress', 'easegress', 'other'),
    allowedListeners: { namespaces: { from: pick('All', 'All', 'Same') } },
    listeners: ['one', 'two'].map(listener),
  };
  const set = { parentRef, listeners: ['one', 'two'].map(listener) };
  const [kind, spec] = pick<readonly [string, Record<string, unknown>]>(
    ['Gateway', gateway],
    ['Gateway', gateway],
    ['ListenerSet', set],
    ['ListenerSet', set],
    ['HTTPRoute', route],
    ['HTTPRoute', route],
    ['HTTPRoute', route],
    ['Ingress', { rules: [{ host: host(), http: { paths } }] }],
    ['HTTPServer', { port: pick(8080, 9000), rules: [{ host: host(), paths: [{ path, backend: 'x' }] }] }],
    ['Service', { ports: [{ port: pick(80, 80, 81) }] }],
    ['Pipeline', { filters: [{ name: 'mock', kind: 'Mock', rules: [{ code: pick(200, 401) }] }] }],
    ['ReferenceGrant', grant],
    ['BackendTLSPolicy', policy],
  );
  return rawObject(kind, name, spec, meta);
}

function applied(state: Map<string, unknown>, delta: CompileDelta): Map<string, unknown> {
  for (const name of delta.removes) state.delete(name);
  for (const { unit } of delta.upserts) state.set(unit.name, unit.content);
  for (const [key, found] of delta.diagnostics) {
    if (found.length === 0) state.delete(`findings of ${key}`);
    else state.set(`findings of ${key}`, found.map(({ message }) => message).toSorted());
  }
  for (const [key, facts] of delta.facts ?? []) {
    if (facts === null) state.delete(`facts of ${key}`);
    else state.set(`facts of ${key}`, facts);
  }
  return state;
}

it.each(['trusted', 'strict'] as const)(
  'changes of routes give the result of a fresh start with tenancy %s',
  (tenancy) => {
    const pick = picker(7);
    const options = { portMode: 'files', tenancy } as const;
    const compiler = createCompiler(options);
    const objects = new Map<string, RawObject>();
    const state = new Map<string, unknown>();
    for (let step = 0; step < 100; step++) {
      const object = someObject(pick);
      const key = keyOf(object);
      const stays = pick(true, true, false);
      if (stays) objects.set(key, object);
      else objects.delete(key);
      applied(state, compiler.update([stays ? { type: 'upsert', object } : { type: 'delete', key }]));
      const fresh = applied(new Map(), compile([...objects.values()], options));
      expect(Object.fromEntries(state), `step ${step}: ${key}`).toEqual(Object.fromEntries(fresh));
    }
  },
);
