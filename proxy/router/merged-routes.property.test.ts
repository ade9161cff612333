// Compares route precedence with a naive implementation of the Gateway API, which lists all applicable matches and
// sorts them.

import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import type { PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { compiled, hosts, owner, path, request, rule } from '#test/support/fixtures/routes.ts';
import { HostTable } from './hosts/host-table.ts';
import type { OwnerRouter } from './owner.ts';
import { RouteMatch } from './route-match.ts';

const places = ['/', '/a', '/a/', '/a/b', '/ab'];
const matches = fc.record({
  type: fc.constantFrom('prefix', 'prefix', 'prefix', 'exact', 'regexp'),
  text: fc.constantFrom(...places),
  method: fc.constantFrom('', '', 'GET', 'POST'),
  headers: fc.subarray(['x', 'y']),
  queries: fc.subarray(['p', 'q']),
});
const routes = fc.record({
  name: fc.constantFrom('a', 'a-b', 'b', 'c', 'd', 'e'),
  createdAt: fc.constantFrom('2025', '2026'),
  hostnames: fc.subarray(['x.a.io', 'a.io', '*.a.io', '*.io'], { maxLength: 2 }),
  except: fc.constantFrom<string[]>([], [], [], ['x.a.io'], ['*.a.io']),
  matches: fc.array(matches, { maxLength: 4 }),
});
const requests = fc.record({
  host: fc.constantFrom('x.a.io', 'y.x.a.io', 'a.io', 'other'),
  text: fc.constantFrom(...places, '/a/b/c', '/a/bc'),
  method: fc.constantFrom('GET', 'POST'),
  headers: fc.subarray(['x', 'y']),
  queries: fc.subarray(['p', 'q']),
});

type Of<A> = A extends fc.Arbitrary<infer T> ? T : never;
type Route = Of<typeof routes>;
type Match = Of<typeof matches>;
type Asked = Of<typeof requests>;

function fits({ type, text, method, headers, queries }: Match, asked: Asked): boolean {
  const bare = text.replace(/\/$/, '');
  const byPath = {
    exact: asked.text === text,
    regexp: asked.text.startsWith(text),
    prefix: `${asked.text}/`.startsWith(`${bare}/`),
  };
  return (
    byPath[type] &&
    ['', asked.method].includes(method) &&
    headers.every((name) => asked.headers.includes(name)) &&
    queries.every((name) => asked.queries.includes(name))
  );
}

function expected(all: Iterable<Route>, asked: Asked): string {
  const has = (name: string): boolean =>
    name.startsWith('*') ? asked.host.endsWith(name.slice(1)) : name === asked.host;
  const candidates = [...all].flatMap((route) => {
    const named = route.hostnames.filter(has);
    if ((route.hostnames.length > 0 && named.length === 0) || route.except.some(has)) return [];
    return route.matches.flatMap((match, index) => {
      const specificity = [
        named.includes(asked.host) ? 1 : 0,
        named.includes(asked.host) ? 0 : Math.max(0, ...named.map((name) => name.length)),
        ['prefix', 'regexp', 'exact'].indexOf(match.type),
        match.type === 'prefix' ? match.text.replace(/\/$/, '').length : 0,
        match.method === '' ? 0 : 1,
        match.headers.length,
        match.queries.length,
      ];
      const order = [...specificity.map((count) => 9 - count), route.createdAt, route.name, index].join(' ');
      return fits(match, asked) ? [{ order, pipeline: `${route.name} ${index}` }] : [];
    });
  });
  return candidates.toSorted((a, b) => (a.order < b.order ? -1 : 1))[0]?.pipeline ?? 'NoRoute';
}

function ruleOf(route: Route): RuleContent {
  const present = (key: string): PathContent['headers'][number] => ({ key, values: [], regexp: '.*' });
  const paths = route.matches.map(({ type, text, method, headers, queries }, index) =>
    path({
      ...{ exact: { path: text }, prefix: { pathPrefix: text }, regexp: { pathRegexp: `^${text}` } }[type],
      methods: method === '' ? [] : [method],
      headers: headers.map(present),
      matchAllHeader: true,
      queries: queries.map(present),
      matchAllQuery: true,
      pipeline: `${route.name} ${index}`,
    }),
  );
  return rule({ hosts: hosts(...route.hostnames), exceptHosts: hosts(...route.except), paths });
}

function routed(table: HostTable<string>, { host, text, method, headers, queries }: Asked): string | undefined {
  const fields = HeaderList.of(...headers.map((name): [string, string] => [name, '1']));
  const head = request(`${text}?${queries.join('&')}`, { authority: host, method, headers: fields });
  const match = new RouteMatch<string>();
  return table.route(table.choose(host), head, '10.0.0.1', match) ?? match.slot?.name;
}

describe('merged routes', () => {
  it('give a request to the match that the specification prefers, after any additions, edits and removals', async () => {
    const changes = fc.array(fc.tuple(routes, fc.constantFrom('set', 'set', 'set', 'remove')), {
      minLength: 4,
      maxLength: 14,
    });
    const property = fc.property(changes, fc.array(requests, { minLength: 12, maxLength: 12 }), (steps, asked) => {
      const table = new HostTable<string>();
      const present = new Map<string, Route>();
      const routers = new Map<string, OwnerRouter<string>>();
      for (const [route, action] of steps) {
        const { name, createdAt } = route;
        const router = routers.get(name);
        if (action === 'remove') {
          table.remove(name);
          present.delete(name);
          continue;
        }
        if (router !== undefined && present.get(name)?.createdAt === createdAt) {
          router.replaceRule(0, compiled(ruleOf(route)))();
          table.update(router);
        } else {
          const precedence = { rank: 1, createdAt, key: name };
          const made = owner([ruleOf(route)], { semantics: 'longest', merged: true, precedence }, name);
          routers.set(name, made);
          table.set(made);
        }
        present.set(name, route);
      }
      expect(asked.map((one) => routed(table, one))).toEqual(asked.map((one) => expected(present.values(), one)));
    });
    await fc.assert(property, { numRuns: 300 });
  });
});
