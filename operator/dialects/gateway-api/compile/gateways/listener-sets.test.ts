// ListenerSets: which ones a Gateway admits, their conflicts, and their routes.

import { describe, expect, it } from 'vitest';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { maxSetListeners } from './listener-sets.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';

type Fields = Readonly<Record<string, unknown>>;

const http = (hostname: string, more: Fields = {}) => ({
  name: 'web',
  protocol: 'HTTP',
  port: 8080,
  hostname,
  ...more,
});
const toAll = { allowedRoutes: { namespaces: { from: 'All' } } };

function gateway(from: string | null, listeners: readonly Fields[] = [http('own.test')]): RawObject {
  const allowed = from === null ? {} : { allowedListeners: { namespaces: { from } } };
  return rawObject('Gateway', 'edge', { gatewayClassName: 'easegress', listeners, ...allowed });
}

function set(namespace: string, listeners: readonly Fields[]): RawObject {
  return rawObject(
    'ListenerSet',
    'more',
    { parentRef: { name: 'edge', namespace: 'default' }, listeners },
    { namespace },
  );
}

function route(namespace: string, parent: Fields, hostnames: readonly string[] = []): RawObject {
  return rawObject('HTTPRoute', 'r', { parentRefs: [parent], hostnames }, { namespace });
}

const ofSet = (namespace: string) => ({ kind: 'ListenerSet', name: 'more', namespace });
const ofGateway = { name: 'edge', namespace: 'default' };

function outcome(objects: readonly RawObject[], tenancy: 'strict' | 'trusted' = 'trusted') {
  const { facts, diagnostics, upserts } = compile(objects, { portMode: 'files', tenancy });
  const units = upserts.map(({ unit }) => unit);
  return {
    names: units.map(({ name }) => name),
    facts: (object: RawObject) => facts?.get(keyOf(object)),
    findings: (object: RawObject) => (diagnostics.get(keyOf(object)) ?? []).map(({ code, path }) => `${code} ${path}`),
    rules: (object: RawObject) =>
      units.flatMap((unit) =>
        unit.kind === 'rule' && unit.origins.map(keyOf).includes(keyOf(object)) ? [unit.content] : [],
      ),
  };
}

describe('a ListenerSet', () => {
  it.each([null, 'None', 'Same'])('is refused from another namespace if `allowedListeners` is %s', (from) => {
    const objects = [gateway(from), set('a', [http('a.test', { port: 8081 })]), route('a', ofSet('a'))] as const;
    const { facts, findings, rules, names } = outcome(objects);
    expect(facts(objects[0])).not.toHaveProperty('attachedSets');
    expect(facts(objects[1])).toMatchObject({ refused: { reason: 'NotAllowed' }, listeners: [] });
    expect(findings(objects[1])).toEqual(['ListenerSetNotAttached spec.parentRef']);
    expect(facts(objects[2])).toMatchObject({ parents: [{ refused: { reason: 'NoMatchingParent' } }] });
    expect([rules(objects[2]), names.filter((name) => name.endsWith(':8081'))]).toEqual([[], []]);
  });

  it('opens its port, and serves the routes of its own namespace that name it', () => {
    const [edge, more] = [gateway('All'), set('a', [http('a.test', { port: 8081 })])];
    const [own, foreign, ofParent] = [route('a', ofSet('a')), route('b', ofSet('a')), route('default', ofGateway)];
    const { facts, rules, names } = outcome([edge, more, own, foreign, ofParent]);
    expect(names.filter((name) => /^listener.*:8081$/.test(name))).toHaveLength(1);
    expect(facts(edge)).toMatchObject({ attachedSets: 1, listeners: [{ attachedRoutes: 1 }] });
    expect(facts(more)).toMatchObject({ listeners: [{ attachedRoutes: 1 }] });
    expect(rules(own)).toMatchObject([{ hosts: [{ value: 'a.test' }] }]);
    expect(rules(ofParent)).toMatchObject([{ hosts: [{ value: 'own.test' }] }]);
    expect(facts(foreign)).toMatchObject({ parents: [{ refused: { reason: 'NotAllowedByListeners' } }] });
  });

  it('loses a conflict with the Gateway or an older set, which are not affected', () => {
    const edge = gateway('All');
    const older = set('a', [http('own.test'), http('a.test', { name: 'second' })]);
    const younger = set('b', [http('a.test'), { name: 'raw', protocol: 'TCP', port: 8080 }]);
    const { facts, findings } = outcome([edge, older, younger]);
    expect([facts(edge), findings(edge)]).toMatchObject([{ attachedSets: 1 }, []]);
    expect(findings(older)).toEqual(['ListenerConflict spec.listeners[0].hostname']);
    expect(facts(younger)).toMatchObject({
      listeners: ['HostnameConflict', 'ProtocolConflict'].map((reason) => ({ conflict: { reason }, unit: null })),
    });
  });

  it('cannot use a Secret that is only granted to its Gateway', () => {
    const tls = { certificateRefs: [{ name: 'tls', namespace: 'default' }] };
    const more = set('a', [http('a.test', { protocol: 'HTTPS', port: 8443, tls })]);
    const { facts } = outcome([gateway('All'), more]);
    expect(facts(more)).toMatchObject({ listeners: [{ unresolved: { reason: 'RefNotPermitted' }, unit: null }] });
  });

  it('takes its host from a wildcard listener, but not from another tenant', () => {
    const first = route('a', ofGateway, ['a.test']);
    const objects = [gateway('All', [http('*.test', toAll)]), first, set('b', [http('a.test')])];
    expect(outcome(objects).rules(first)).toEqual([]);
    const aged = objects.map((object, at) => ({ ...object, createdAt: `2026-01-0${at + 1}T00:00:00Z` }));
    const intruder = { ...route('b', ofSet('b')), createdAt: '2026-02-01T00:00:00Z' };
    const strict = outcome([...aged, intruder], 'strict');
    expect([strict.rules(first).length, strict.rules(intruder).length]).toEqual([1, 0]);
  });

  it('does not block a shared port with a listener of the wrong protocol', () => {
    const server = rawObject('HTTPServer', 'plain', { port: 8081, rules: [] });
    const wrong = set('a', [
      http('a.test', { port: 8081, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 't' }] } }),
    ]);
    const right = set('b', [http('b.test', { port: 8081 })]);
    const { facts, findings } = outcome([server, gateway('All'), wrong, right]);
    expect(facts(wrong)).toMatchObject({ listeners: [{ refused: { reason: 'PortUnavailable' } }] });
    expect(findings(right)).toEqual([]);
  });

  it('gets no more listeners than the limit of its Gateway', () => {
    const sets = Array.from({ length: maxSetListeners / 256 + 1 }, (_, n) =>
      set(
        `n${String(n).padStart(3, '0')}`,
        Array.from({ length: 256 }, (__, i) => http(`${i}.${n}.test`, { name: `l${i}` })),
      ),
    );
    const { findings } = outcome([gateway('All'), ...sets]);
    expect(sets.map((each) => findings(each).length)).toEqual([...sets.slice(1).map(() => 0), 256]);
  });

  it('takes its wildcard from the routes of a wider listener, also in another set', () => {
    const [wide, narrow] = [set('a', [http('*.test')]), set('b', [http('*.shop.test')])];
    const [all, taken] = [route('a', ofSet('a')), route('default', ofGateway, ['x.shop.test'])];
    const { rules } = outcome([gateway('All', [http('', { hostname: undefined })]), wide, narrow, all, taken]);
    expect(rules(all)).toMatchObject([{ exceptHosts: [{ kind: 'suffix', value: '.shop.test' }] }]);
    expect(rules(taken)).toEqual([]);
  });

  it.each(['trusted', 'strict'] as const)(
    'is added without compiling other sets or routes, with tenancy %s',
    (tenancy) => {
      const steps: string[] = [];
      const compiler = createCompiler({ portMode: 'files', tenancy, trace: (step) => steps.push(step) });
      const add = (...objects: RawObject[]) => compiler.update(objects.map((object) => ({ type: 'upsert', object })));
      const tenant = (name: string) => [
        set(name, [http(`*.${name}.test`)]),
        route(name, ofSet(name), [`www.${name}.test`]),
      ];
      add(gateway('All', [http('*.test')]), route('default', ofGateway, ['own.test']), ...tenant('a'), ...tenant('b'));
      steps.length = 0;
      expect(add(...tenant('c')).facts?.get('Gateway/default/edge')).toMatchObject({ attachedSets: 3 });
      expect(steps.filter((step) => /(ListenerSet|HTTPRoute)\/(a|b|default)\//.test(step))).toEqual([]);
    },
  );
});

describe('with strict tenancy, a ListenerSet', () => {
  const lost = ['HostNotGranted spec.listeners[0].hostname'];
  const inOrder = (...objects: readonly RawObject[]) =>
    outcome(
      objects.map((object, at) => ({ ...object, createdAt: `2026-01-0${at + 1}T00:00:00Z` })),
      'strict',
    );
  const edge = gateway('All', [http('*.test', toAll)]);

  it('cannot take a hostname from the namespace that holds it', () => {
    const [other, own] = [set('b', [http('a.test')]), set('a', [http('a.test')])];
    const { findings } = inOrder(edge, route('a', ofGateway, ['a.test']), other, own);
    expect([findings(other), findings(own)]).toEqual([lost, []]);
  });

  it('gets no wildcard above an older host of another namespace', () => {
    const wide = set('b', [http('*.shop.test')]);
    expect(inOrder(edge, route('a', ofGateway, ['a.shop.test']), wide).findings(wide)).toEqual(lost);
  });

  it('holds its wildcard for its own routes', () => {
    const wide = set('b', [http('*.shop.test')]);
    const [own, foreign] = [route('b', ofSet('b'), ['b.shop.test']), route('a', ofGateway, ['a.shop.test'])];
    const { findings, rules } = inOrder(edge, wide, own, foreign);
    expect([findings(wide), rules(own).length, rules(foreign).length]).toEqual([[], 1, 0]);
  });
});
