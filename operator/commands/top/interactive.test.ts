import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { topQuery, type Problem, type TopPage, type TopQuery, type TopRow } from '#operator/admin/traffic/page.ts';
import { runInteractive, type Screen } from './interactive.ts';

const hostile = 'evil\u001B[2J\r\n\u202E';
const rate = { requests: 12_345, errors: 2, failures: 1, meanMs: 3 };

function rowOf(index: number): TopRow {
  return {
    id: `row${index}`,
    name: `${hostile}${'x'.repeat(200)}/path${index}`,
    object: { kind: 'Ingress', namespace: 'shop', name: `site${index}` },
    rates: { now: rate, m1: rate, m5: rate, m15: rate },
    latency: null,
    codes: { [hostile]: 1 },
    totals: { requests: 1, errors: 0, bytesIn: 2048, bytesOut: 0 },
    minutes: Array.from({ length: 15 }, () => rate),
  };
}

const problem: Problem = {
  id: 'row0',
  kind: 'failing',
  route: hostile,
  object: null,
  moreRoutes: 0,
  symptom: 'word '.repeat(30),
  since: 900,
  until: null,
  cause: null,
  lastFailure: hostile,
  changes: [],
};

const page: TopPage = {
  proxies: 1,
  hasListeners: true,
  gone: [],
  badChanges: [],
  missing: [{ who: 'proxy b', reason: 'it did not answer' }],
  isPartial: false,
  total: rowOf(0),
  problems: Array.from({ length: 5 }, () => problem),
  live: { proxies: 1, states: [], truncated: false },
  broken: { objects: [], count: 0 },
  brokers: [],
  sales: [],
  mesh: null,
  rows: Array.from({ length: 50 }, (_, index) => rowOf(index)),
  isCut: false,
  activeRoutes: 'few',
};

function start() {
  const seen = {
    lines: [] as string[],
    isOpen: false,
    queries: [] as TopQuery[],
    error: '',
    size: [80, 24] as [number, number],
  };
  let listener: Parameters<Screen['open']>[0] | null = null;
  const screen: Screen = {
    open(given) {
      [listener, seen.isOpen] = [given, true];
      return { [Symbol.dispose]: () => void (seen.isOpen = false) };
    },
    size: () => seen.size,
    draw: (lines) => void (seen.lines = lines.map(({ text }) => text)),
  };
  const read = (query: TopQuery): Promise<TopPage> => {
    seen.queries.push(query);
    return seen.error === '' ? Promise.resolve(page) : Promise.reject(new Error(seen.error));
  };
  const done = runInteractive({
    screen,
    source: { read },
    query: topQuery.parse({}),
    page,
    intervalMs: 2_000,
    now: Date.now,
  });
  const press = async (...keys: string[]): Promise<void> => {
    for (const key of keys) listener?.key(key);
    await vi.advanceTimersByTimeAsync(0);
  };
  return { seen, done, press, text: () => seen.lines.join('\n') };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  [80, 24],
  [200, 60],
  [30, 8],
  [1, 1],
])('fits a terminal of %i by %i, and prints no control characters from names', async (width, height) => {
  const { seen, press } = start();
  seen.size = [width, height];
  await press('down');
  expect(seen.lines).toHaveLength(height);
  expect(seen.lines.filter((line) => line.length > width || /[\p{Cc}\u202E]/u.test(line))).toEqual([]);
});

it('scrolls to the selected row, shows it in detail, and focuses on its object', async () => {
  const { seen, press, text } = start();
  expect(text()).toMatch(/MISSING +proxy b .*for 15 min or more.*press p for \d+ more lines/s);
  await press(...Array.from({ length: 31 }, () => 'down'));
  expect(text()).toMatch(/path30 .* 12\.3k .*2KiB in/s);
  await press('return', 'right', 'l');
  expect(seen.queries.at(-1)).toMatchObject({
    kind: 'Ingress',
    namespace: 'shop',
    name: 'site30',
    view: 'pipelines',
    sort: 'latency',
  });
  await press('escape', '7');
  expect(seen.queries.at(-1)).toMatchObject({ kind: '', namespace: '', name: '', view: 'servers' });
});

it('marks the last page as stale while the operator is unreachable, and then recovers', async () => {
  const { seen, text } = start();
  seen.error = 'connection refused';
  await vi.advanceTimersByTimeAsync(2_000);
  expect(text()).toMatch(/STALE +no statistics since \S+ connection refused.*path0/s);
  seen.error = '';
  await vi.advanceTimersByTimeAsync(2_000);
  expect(text()).not.toContain('STALE');
});

it('sends no requests while paused, and restores the terminal on exit', async () => {
  const { seen, press, done } = start();
  await press('space');
  await vi.advanceTimersByTimeAsync(10_000);
  expect(seen.queries).toEqual([]);
  await press('space', 'q');
  await done;
  expect([seen.queries.length, seen.isOpen, vi.getTimerCount()]).toEqual([1, false, 0]);
});
