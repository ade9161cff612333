import { expect, it } from 'vitest';
import { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { FilterEvents, filterFamilies } from './filter-events.ts';

it('counts the pipelines that call one function together, until the last of them is gone', () => {
  const table = new SeriesTable(1, { families: filterFamilies, cap: 10, keepMs: 0, now: () => 0 });
  const events = new FilterEvents(table);
  const content = { filters: [{ name: 'call', kind: 'Function', spec: { function: 'hello' } }] };
  const units = ['a', 'b'].map((name) => {
    const origins = [{ kind: 'Pipeline', namespace: 'shop', name }];
    return { kind: 'pipeline', name, hash: '', origins, content };
  });
  expect(Object.keys(events.assign(units))).toEqual(['meters/Function/shop/hello']);
  events.settle(units, []);
  events.settle(units.slice(1), ['a']);
  events.removeUnused();
  expect(table.expire()).toEqual([]);
  events.settle([], ['b']);
  events.removeUnused();
  expect(table.expire()).toEqual(['meters/Function/shop/hello']);
});
