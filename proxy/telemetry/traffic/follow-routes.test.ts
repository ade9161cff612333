import { expect, it } from 'vitest';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { compileRule } from '#proxy/router/rule.ts';
import type { RecordedPath } from '#proxy/telemetry/metrics/record.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { hosts, path, readySlot, rule } from '#test/support/fixtures/routes.ts';
import { fc } from '#test/support/property.ts';
import { TrafficCounter } from './count-traffic.ts';
import { followRoutes } from './follow-routes.ts';
import { MeterTable } from './meter-table.ts';

/** The rules of an HTTPServer, each with its hosts and paths. */
type Rules = readonly (readonly [hosts: string, paths: readonly Partial<PathContent>[]])[];

const ruleName = (index: number): string => `rule/HTTPServer/default/web/${index}`;

function server(initial: Rules) {
  const table = new MeterTable({ now: () => 0, timer: () => undefined, budgetBytes: 1e6, counted: () => {} });
  const counter = new TrafficCounter(table);
  const compiled = (all: Rules) =>
    all.map(([names, paths], index) =>
      compileRule(
        ruleName(index),
        rule({ hosts: hosts(...names.split(' ')), paths: paths.map((one) => path(one)) }),
        readySlot,
      ),
    );
  let rules = compiled(initial);
  /** Begins a request, and returns the function that ends it. */
  const begin = (index: number, pathIndex: number) => {
    const matched = rules[index]?.paths[pathIndex] as unknown as RecordedPath;
    return () => counter.done(requestTo('web', { rule: ruleName(index), pathIndex, path: matched }));
  };
  return {
    begin,
    edit(next: Rules): void {
      const before = rules;
      followRoutes(table, before, (rules = compiled(next)));
    },
    /** The requests of each path of each rule, as an operator would be told. */
    counts: () =>
      rules.map(({ name, paths }) =>
        paths.map(
          ({ index }) => table.find(name, String(index))?.row(0, { history: false } as never).totals.requests ?? 0,
        ),
      ),
  };
}

const cart = { pathPrefix: '/cart', pipeline: 'stable' };
const canary = { ...cart, pipeline: 'canary', share: { weight: 1, rest: 9 } };

it.each<{ edit: string; rules: Rules; counts: number[][] }>([
  { edit: 'another backend', rules: [['a.test', [{ ...cart, pipeline: 'next' }]]], counts: [[2]] },
  { edit: 'a further host', rules: [['b.test a.test', [cart]]], counts: [[2]] },
  { edit: 'a condition', rules: [['a.test', [{ ...cart, methods: ['GET'] }]]], counts: [[2]] },
  { edit: 'a canary', rules: [['a.test', [canary, cart]]], counts: [[0, 2]] },
  { edit: 'another path in its place', rules: [['a.test', [{ ...cart, pathPrefix: '/pay' }]]], counts: [[0]] },
  { edit: 'another host in its place', rules: [['b.test', [cart]]], counts: [[0]] },
])('counts a finished and a running request for their route after $edit', ({ rules, counts }) => {
  const web = server([['a.test', [cart]]]);
  web.begin(0, 0)();
  const end = web.begin(0, 0);
  web.edit(rules);
  end();
  expect(web.counts()).toEqual(counts);
});

it.each([
  { host: 'a.test', count: 1 },
  { host: 'b.test', count: 0 },
])('gives the statistics of a deleted route only to the same route: $host', ({ host, count }) => {
  const web = server([['a.test', [cart]]]);
  web.begin(0, 0)();
  web.edit([]);
  web.edit([[host, [cart]]]);
  expect(web.counts()).toEqual([[count]]);
});

it('keeps the count of each route, however rules and paths are added, removed and reordered', async () => {
  const paths = fc.shuffledSubarray(['/a', '/b', '/c']).map((all) => all.map((pathPrefix) => ({ pathPrefix })));
  const versions = fc
    .tuple(fc.shuffledSubarray(['a.test', 'b.test', 'c.test']), fc.array(paths, { minLength: 3, maxLength: 3 }))
    .map(([names, lists]): Rules => names.map((name, index) => [name, lists[index] ?? []]));
  const property = fc.property(versions, versions, (first, second) => {
    const web = server(first);
    const sent = new Map<string, number>();
    const running = first.flatMap(([host, list], index) =>
      list.flatMap(({ pathPrefix }, at) => {
        const count = 2 + sent.size;
        sent.set(host + pathPrefix, count);
        for (let n = 1; n < count; n++) web.begin(index, at)();
        return web.begin(index, at);
      }),
    );
    web.edit(second);
    web.edit(second);
    for (const end of running) end();
    expect(web.counts()).toEqual(
      second.map(([host, list]) => list.map(({ pathPrefix }) => sent.get(host + pathPrefix) ?? 0)),
    );
  });
  await fc.assert(property, { numRuns: 200 });
});
