// What `easegress test` says about flows and routes, and its results as JUnit XML.

import { routeName, unitOf, type Units } from '#operator/admin/traffic/names.ts';
import { titleOf } from '#operator/resources/object.ts';
import { cronTokenHeader } from '#proxy/common/contract/cron.ts';
import { escapeControlsInLines } from '#proxy/common/primitives/text/control-characters.ts';
import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
import type { Redacted } from '#proxy/telemetry/samples/redact.ts';
import type { TestGateway } from './gateway.ts';
import { serverOf } from './run-test.ts';

export interface Result {
  readonly file: string;
  /** 0 if the result is not that of a test. */
  readonly line: number;
  readonly title: string;
  readonly ms: number;
  /** Empty if it has passed. */
  readonly failure: readonly string[];
}

export function flowLines(record: Redacted, units: Units, gateway: TestGateway): string[] {
  const { rule, pathIndex, steps, attempts, failure } = record;
  const flows = [...Map.groupBy(steps, ({ pipeline }) => pipeline)].map(([pipeline, all]) => {
    const filters = all.map(({ filter, result }) => (result === '' ? filter : `${filter} (${result})`));
    return `    flow: ${pipeline}: ${filters.join(' → ')}`;
  });
  return [
    `   route: ${routesOf(units, rule)[pathIndex] ?? 'none matches'}`,
    ...flows,
    ...attempts.map((each) => `  server: ${serverOf(each, gateway)}: ${each.error || each.status}`),
    ...(failure?.detail ? [`  reason: ${failure.detail}`] : []),
  ];
}

function routesOf(units: Units, name: string): string[] {
  const rule = unitOf(units, name, 'rule');
  if (rule === null) return [];
  const { hosts, paths } = rule.content;
  return paths.map((path) => `${routeName(hosts, path)} of ${rule.origins.map(titleOf).join(', ')}`);
}

/** A route that is served on several ports counts once. Redirects to HTTPS and ACME challenges do not count. */
export function coverage(units: Units, reached: ReadonlySet<string>): { total: number; missed: string[] } {
  const routes = new Map<string, { title: string; isReached: boolean }>();
  for (const { unit } of units.values()) {
    if (unit.kind !== 'owner' || unit.content.stream !== undefined || unit.content.challenges) continue;
    for (const rule of unit.content.rules) {
      const paths = unitOf(units, rule, 'rule')?.content.paths ?? [];
      for (const [index, title] of routesOf(units, rule).entries()) {
        const path = paths[index];
        if (path === undefined || path.redirect !== undefined) continue;
        // The route that selects a function by header duplicates the function's own. Only the operator has a cron token.
        if (path.headers.some(({ key }) => key === 'X-FaaS-Func-Name' || key === cronTokenHeader)) continue;
        const key = JSON.stringify([title, path.headers, path.queries, path.pipeline]);
        routes.set(key, { title, isReached: routes.get(key)?.isReached === true || reached.has(`${rule} ${index}`) });
      }
    }
  }
  const missed = [...routes.values()].flatMap(({ title, isReached }) => (isReached ? [] : [title]));
  return { total: routes.size, missed: missed.toSorted() };
}

export function junitXml(results: readonly Result[]): string {
  const counts = (all: readonly Result[]): string =>
    `tests="${all.length}" failures="${all.filter(({ failure }) => failure.length > 0).length}"`;
  const suites = [...Map.groupBy(results, ({ file }) => xml(file))].flatMap(([file, all]) => [
    `  <testsuite name="${file}" ${counts(all)}>`,
    ...all.map(({ line, title, ms, failure }) => {
      const start = `    <testcase name="${xml(title)}" classname="${file}" file="${file}" line="${line}" time="${(ms / 1000).toFixed(3)}"`;
      if (failure[0] === undefined) return `${start}/>`;
      return `${start}><failure message="${xml(failure[0])}">${xml(failure.join('\n'))}</failure></testcase>`;
    }),
    '  </testsuite>',
  ]);
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites ${counts(results)}>\n${suites.join('\n')}\n</testsuites>\n`;
}

function xml(text: string): string {
  return forMarkup(escapeControlsInLines(text).replaceAll(/[\uFFFE\uFFFF]/g, '\uFFFD'));
}
