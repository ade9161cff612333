import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { releaseCheck } from './figures.ts';
import { drawChart, pages, withResults } from './page.ts';

const headline = { title: 'CPU', unit: ' µs', values: { traefik: 40, nginx: 10, easegress: 20, envoy: 30, caddy: 80 } };

it('replaces both tables and keeps the text around them', () => {
  const before = 'top\n<!-- headlines -->stale<!-- end -->\nmethod\n<!-- results -->stale<!-- end -->\n';
  const page = withResults(before, 'today', [{ row: 'base', what: 'ratio', value: '2', headline }]);
  expect(page).toMatch(
    /^top\n.*\| CPU \| 20 µs \| 10 µs \| 30 µs \| 40 µs \|.*today.*method.*\| `base` \| ratio \| 2 \|/s,
  );
  expect(page).not.toContain('stale');
});

it('replaces only the table of the JSON rows after a run of just those rows', () => {
  const before = '<!-- headlines -->kept<!-- end --><!-- json -->stale<!-- end --><!-- results -->kept<!-- end -->';
  const page = withResults(before, 'today', [{ row: 'aggregation', what: 'ratio', value: '2' }]);
  expect(page).toMatch(/kept.*\| `aggregation` \| ratio \| 2 \|.*today.*kept/s);
  expect(page).not.toContain('stale');
});

it('leaves no figure of an earlier run on the real pages, and no comparison with the last release', () => {
  const results = [
    { row: 'overload', what: 'capacity', value: '2' },
    { row: 'base', ...releaseCheck('CPU ÷ the release', [1], [1]) },
  ];
  const page = pages.map((file) => withResults(readFileSync(file, 'utf8'), 'today', results)).join('');
  expect(page).toContain('| `overload` | capacity | 2 |');
  expect(page).not.toMatch(/÷ the release|\| (met|held|missed) \||commit [\da-f]{8}/);
});

it('draws bars in proportion to their values', () => {
  expect(drawChart([headline]).match(/(?<=width=")\d+(?=")/g)).toEqual(['130', '65', '195', '260']);
});
