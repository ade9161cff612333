import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { releaseCheck } from './figures.ts';
import { drawChart, pages, withResults } from './page.ts';

const headline = { title: 'CPU', unit: ' µs', values: { traefik: 40, nginx: 10, easegress: 20, envoy: 30, caddy: 80 } };

it('replaces both tables and keeps the text around them', () => {
  const before = 'top\n<!-- other headlines -->stale<!-- end -->\nmethod\n<!-- other results -->stale<!-- end -->\n';
  const page = withResults(before, 'today', [{ row: 'base', what: 'ratio', value: '2', headline }]);
  expect(page).toMatch(
    /^top\n.*\| CPU \| 20 µs \| 10 µs \| 30 µs \| 40 µs \|.*today.*method.*\| `base` \| ratio \| 2 \|/s,
  );
  expect(page).not.toContain('stale');
});

it.each([
  ['aggregation', 'json'],
  ['mixed', 'mixed'],
])('replaces only the tables of the row %s after a run of just that part', (row, part) => {
  const before = ['json', 'mixed', 'other'].map((name) => `<!-- ${name} results -->old ${name}<!-- end -->`).join('');
  const page = withResults(before, 'today', [{ row, what: 'ratio', value: '2' }]);
  expect(page).toMatch(new RegExp(`<!-- ${part} results -->[^<]*\\| ratio \\| 2 \\|[^<]*today\n\n<!-- end -->`));
  expect(page.match(/old \w+/g)).toHaveLength(2);
});

it('leaves no figure of an earlier run on the real pages, and no comparison with the last release', () => {
  const results = [
    ...['mixed', 'aggregation', 'overload'].map((row) => ({ row, what: 'capacity', value: '2' })),
    { row: 'base', ...releaseCheck('CPU ÷ the release', [1], [1]) },
  ];
  const page = pages.map((file) => withResults(readFileSync(file, 'utf8'), 'today', results)).join('');
  expect(page).toContain('| `overload` | capacity | 2 |');
  expect(page).not.toMatch(/÷ the release|\| (met|held|missed) \||commit [\da-f]{8}/);
});

it('draws bars in proportion to their values', () => {
  expect(drawChart([headline]).match(/(?<=width=")\d+(?=")/g)).toEqual(['130', '65', '195', '260']);
});
