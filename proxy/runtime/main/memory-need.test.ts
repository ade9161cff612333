import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { knownCustomersKey } from '#proxy/filters/waiting-room/limits.ts';
import { MemoryNeed } from './memory-need.ts';

const mebibyte = 2 ** 20;

/** The memory of a proxy in a file of the chart's values, in MiB. */
function memoryOf(file: string, field: 'requests' | 'limits'): number {
  const text = readFileSync(new URL(`../../../charts/easegress/${file}`, import.meta.url), 'utf8');
  const { memory } = (load(text) as { proxy: { resources: Record<typeof field, { memory: string }> } }).proxy.resources[
    field
  ];
  return Number.parseInt(memory, 10) * (memory.endsWith('Gi') ? 1024 : 1);
}

function proxyWith(threads: number, limitMiB: number) {
  const warnings: Record<string, unknown>[] = [];
  const need = new MemoryNeed(
    threads,
    () => ({ limit: limitMiB * mebibyte }),
    logTo((_level, fields) => warnings.push(fields)),
  );
  let running = new Set<string>();
  /** Sends all units of that many routes again, and removes the others. */
  const setRoutes = (routes: number): void => {
    const names = new Set(Array.from({ length: routes * 7 }, (_, index) => `unit/${index}`));
    const upserts = Array.from(names, (name) => ({ name, kind: 'rule', hash: '', origins: [], content: {} }));
    need.expect({ version: '', upserts, removes: [...running].filter((name) => !names.has(name)) }, running);
    running = names;
  };
  return { need, warnings, setRoutes };
}

it.each([
  ['the sizes of the guide', 1000, 1, 240],
  ['the sizes of the guide', 5000, 2, 600],
  ['the sizes of the guide', 10_000, 3, 1260],
  ['a small proxy', 10, 1, 192],
  ['a sidecar', 100, 0, 128],
  ['a proxy without a limit', 10_000, 64, Number.POSITIVE_INFINITY],
])('does not warn for %s: %d routes, %d threads, %d MiB', (_, routes, threads, limit) => {
  const { warnings, setRoutes } = proxyWith(threads, limit);
  setRoutes(routes);
  expect(warnings).toEqual([]);
});

it('names the limit that is enough, and suggests fewer threads only where there are several', () => {
  const [several, one] = [proxyWith(3, 512), proxyWith(1, 256)];
  several.setRoutes(10_000);
  one.setRoutes(10_000);
  expect(several.warnings).toMatchObject([{ units: 70_000, threads: 3, neededMiB: 910, limitMiB: 512 }]);
  expect(several.warnings[0]?.remedy).toContain('above 1137 MiB, or lower --threads');
  expect(one.warnings[0]?.remedy).toContain('above 486 MiB;');
});

it('warns while the routes still fit, and again only when they have grown by a tenth', () => {
  const { warnings, setRoutes } = proxyWith(2, 512);
  for (const routes of [4000, 5000, 5000, 4000, 5100, 6500]) setRoutes(routes);
  expect(warnings.map(({ neededMiB }) => neededMiB)).toEqual([435, 499]);
});

it('counts a replaced unit once, and a removed unit no longer', () => {
  const { need, setRoutes } = proxyWith(1, 512);
  for (const routes of [1024, 2048, 1024]) setRoutes(routes);
  expect(need.bytes / mebibyte).toBe(50 + 8 + 70 + 18 + (1000 * 15) / 1024);
});

it("fits two threads and 1,000 Services into the chart's default request", () => {
  const { need, setRoutes } = proxyWith(2, Infinity);
  setRoutes(1000);
  expect(need.bytes / mebibyte + (500 * 50) / 1024).toBeLessThan(memoryOf('values.yaml', 'requests'));
});

it.each([
  { tables: 'no tables', routes: 5000, connections: 3000, usesTables: false },
  { tables: 'all tables', routes: 3000, connections: 2000, usesTables: true },
])('keeps the values for production below the alerts, with $tables', ({ routes, connections, usesTables }) => {
  const limitMiB = memoryOf('values-production.yaml', 'limits');
  const { need, warnings, setRoutes } = proxyWith(2, limitMiB);
  const cacheMiB = limitMiB / 8;
  const arena = { openedTableBytes: usesTables ? 38 * mebibyte : 0, isLeased: () => usesTables };
  need.optional = { arena, cache: { copyBytes: (cacheMiB / 16) * mebibyte } };
  setRoutes(routes);
  expect(warnings).toEqual([]);
  const [connectionsMiB, statisticsMiB] = [(connections * 50) / 1024, limitMiB / 32];
  expect(need.bytes / mebibyte + connectionsMiB + statisticsMiB + 1.04 * cacheMiB).toBeLessThan(0.75 * limitMiB);
});

it('adds the customers of waiting rooms once for each thread', () => {
  const { need } = proxyWith(2, 1024);
  const without = need.bytes;
  const arena = { openedTableBytes: 0, isLeased: (key: string) => key === knownCustomersKey };
  need.optional = { arena, cache: { copyBytes: 0 } };
  expect((need.bytes - without) / mebibyte).toBe(2 * 32);
});
