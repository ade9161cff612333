import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { exemplarsPerBucket } from './exemplars.ts';
import type { Format } from './exposition.ts';
import { logTo } from '../log.ts';
import { createMetrics } from './metrics.ts';
import { SeriesPages, addToCell, cell, count, pageBytes, slotsPerPage } from './series.ts';
import { SeriesTable } from './series-table.ts';
import type { SeriesFamily } from './series-text.ts';

const route: SeriesFamily = { prefix: 'easegress_route', label: 'route', what: 'taken by the route', bytes: true };
const upstream: SeriesFamily = {
  prefix: 'easegress_upstream',
  label: 'upstream',
  what: 'sent to the upstream',
  bytes: false,
  failures: ['Refused', 'Late'],
};

function createTable(cap = 1000, threads = 2): { table: SeriesTable; clock: { now: number }; pages: SeriesPages[] } {
  const clock = { now: 0 };
  const table = new SeriesTable(threads, { families: [route, upstream], cap, keepMs: 300_000, now: () => clock.now });
  const pages = Array.from({ length: threads }, (_, index) => {
    const [first = new SharedArrayBuffer(pageBytes)] = table.pages(index);
    return new SeriesPages(first);
  });
  return { table, clock, pages };
}

/** Does what the main thread and a data thread do for a new unit. */
function add(world: ReturnType<typeof createTable>, name: string, family = route): void {
  const slot = world.table.assign(name, family, name);
  if (slot === null) return;
  world.pages.forEach((pages, thread) => {
    world.table.pages(thread).forEach((page, index) => pages.addPage(index, page));
    pages.assign(name, slot);
  });
}

function text(table: SeriesTable, format: Format = 'prometheus'): string {
  return [...table.collect(format)].join('');
}

const silent = logTo(() => undefined);
const ok = { status: 200, durationMs: 7, bytesIn: 100, bytesOut: 1000 };

describe('request counters', () => {
  it('sums what all threads counted', () => {
    const world = createTable();
    add(world, 'a');
    for (const pages of world.pages) count(pages.handle('a'), ok);
    count((world.pages[0] as SeriesPages).handle('a'), { status: 503, durationMs: 20_000, bytesIn: 1, bytesOut: 2 });
    const lines = text(world.table).split('\n');
    expect(lines).toContain('easegress_route_requests_total{route="a",code_class="2xx"} 2');
    expect(lines).toContain('easegress_route_requests_total{route="a",code_class="5xx"} 1');
    expect(lines).toContain('easegress_route_request_duration_seconds_bucket{route="a",le="0.005"} 0');
    expect(lines).toContain('easegress_route_request_duration_seconds_bucket{route="a",le="0.01"} 2');
    expect(lines).toContain('easegress_route_request_duration_seconds_bucket{route="a",le="10"} 2');
    expect(lines).toContain('easegress_route_request_duration_seconds_bucket{route="a",le="+Inf"} 3');
    expect(lines).toContain('easegress_route_request_duration_seconds_count{route="a"} 3');
    expect(lines).toContain('easegress_route_received_bytes_total{route="a"} 201');
    expect(lines).toContain('easegress_route_sent_bytes_total{route="a"} 2002');
  });

  it('counts a request without a response in the class none', () => {
    const world = createTable();
    add(world, 'a');
    count((world.pages[0] as SeriesPages).handle('a'), { ...ok, status: 0 });
    expect(text(world.table)).toContain('easegress_route_requests_total{route="a",code_class="none"} 1');
  });

  it('counts the events of filters, which have their own limit', () => {
    const world = createTable(1);
    const family = { events: ['refused', 'cached'] };
    for (const name of ['f', 'g']) {
      const slot = world.table.assign(name, family, `pipeline="a",filter="${name}"`) ?? 0;
      world.pages.forEach((pages) => pages.assign(name, slot));
    }
    add(world, 'a');
    add(world, 'b');
    expect([world.table.size, world.table.refused, world.table.filtersRefused]).toEqual([1, 1, 0]);
    for (const pages of world.pages) addToCell(pages.handle('g'), 1);
    const lines = text(world.table).split('\n');
    expect(lines.filter((line) => line.startsWith('easegress_filter_events_total'))).toEqual([
      'easegress_filter_events_total{pipeline="a",filter="g",event="cached"} 2',
    ]);
    world.table.remove('f');
    world.table.remove('g');
    world.clock.now = 300_000;
    expect(world.table.expire()).toEqual(['f', 'g']);
    expect(text(world.table)).not.toContain('easegress_filter_events_total');
  });

  it('keeps families apart and leaves out names without requests', () => {
    const world = createTable();
    add(world, 'a', route);
    add(world, 'b', upstream);
    count((world.pages[1] as SeriesPages).handle('b'), ok);
    const page = text(world.table);
    expect(page).toContain('easegress_upstream_requests_total{upstream="b",code_class="2xx"} 1');
    expect(page).not.toContain('route="');
  });

  it('shows only the failure reasons that occurred, and forgets them with the name', () => {
    const world = createTable();
    add(world, 'a', upstream);
    for (const pages of world.pages) {
      count(pages.handle('a'), { ...ok, status: 0 });
      addToCell(pages.handle('a'), cell.failure + 1);
    }
    const failures = (): string[] =>
      text(world.table)
        .split('\n')
        .filter((line) => line.startsWith('easegress_upstream_failures_total{'));
    expect(failures()).toEqual(['easegress_upstream_failures_total{upstream="a",reason="Late"} 2']);
    world.table.remove('a');
    world.clock.now += 300_000;
    expect(world.table.expire()).toEqual(['a']);
    add(world, 'b', upstream);
    count((world.pages[0] as SeriesPages).handle('b'), ok);
    expect(failures()).toEqual([]);
  });

  it('allocates as many pages as the names need', () => {
    const world = createTable(3 * slotsPerPage);
    for (let i = 0; i < 2.5 * slotsPerPage; i++) add(world, `r${i}`);
    const last = `r${2.5 * slotsPerPage - 1}`;
    count((world.pages[0] as SeriesPages).handle(last), ok);
    expect(world.table.pages(0).length).toBe(3);
    expect(text(world.table)).toContain(`easegress_route_requests_total{route="${last}",code_class="2xx"} 1`);
  });

  it('shows the maximum number of names, all of them busy', async () => {
    const cap = 20_000;
    const world = createTable(cap, 1);
    for (let i = 0; i < cap; i++) {
      add(world, `r${i}`);
      count((world.pages[0] as SeriesPages).handle(`r${i}`), ok);
    }
    const metrics = createMetrics(silent);
    metrics.collect(world.table.collect);
    const page = await metrics.render();
    expect(page.match(/^easegress_route_requests_total\{.*\} 1$/gm)).toHaveLength(cap);
    expect(page.match(/^easegress_route_request_duration_seconds_count\{.*\} 1$/gm)).toHaveLength(cap);
  });

  it('refuses names over the cap, counts them in the sink and reports how many there are', () => {
    const world = createTable(2);
    for (const name of ['a', 'b', 'c', 'd', 'c']) add(world, name);
    expect(world.table.refused).toBe(2);
    count((world.pages[0] as SeriesPages).handle('c'), ok);
    expect(text(world.table)).not.toContain('route="');
    world.table.remove('c');
    expect(world.table.refused).toBe(1);
  });

  it('shows a removed name for five minutes, then reuses its slot', () => {
    const world = createTable(1);
    add(world, 'a');
    const held = (world.pages[0] as SeriesPages).handle('a');
    count(held, ok);
    world.table.remove('a');
    world.clock.now = 299_999;
    expect(world.table.expire()).toEqual([]);
    expect(text(world.table)).toContain('route="a"');
    world.clock.now = 300_000;
    expect(world.table.expire()).toEqual(['a']);
    for (const pages of world.pages) pages.release('a');
    expect(text(world.table)).not.toContain('route="a"');

    add(world, 'b');
    count(held, ok); // a tunnel of the removed route that ends only now
    expect(text(world.table)).not.toContain('route="');
    count((world.pages[0] as SeriesPages).handle('b'), ok);
    expect(text(world.table)).toContain('easegress_route_requests_total{route="b",code_class="2xx"} 1');
  });

  it('continues counting when a removed name comes back in time', () => {
    const world = createTable();
    add(world, 'a');
    count((world.pages[0] as SeriesPages).handle('a'), ok);
    world.table.remove('a');
    add(world, 'a');
    world.clock.now = 1e6;
    expect(world.table.expire()).toEqual([]);
    count((world.pages[0] as SeriesPages).handle('a'), ok);
    expect(text(world.table)).toContain('easegress_route_requests_total{route="a",code_class="2xx"} 2');
  });
});

describe('exemplars', () => {
  const [older, newer] = ['0af7651916cd43dd8448eb211c80319c', 'f00000000000000100000000ffffffff'] as const;
  const exemplars = (table: SeriesTable): string[] => text(table, 'openmetrics').match(/^.* # \{.*$/gm) ?? [];

  let time = 0;

  function traced(pages: SeriesPages | undefined, name: string, traceId: string, durationMs: number): void {
    if (pages === undefined) throw new Error('no such thread');
    count(pages.handle(name), { ...ok, durationMs });
    pages.exemplar(name, { traceId, seconds: durationMs / 1000, time: time++ });
  }

  it('show the newest trace of each bucket over all threads, in OpenMetrics only', () => {
    const world = createTable();
    time = 1_700_000_000_000;
    add(world, 'a');
    traced(world.pages[0], 'a', older, 7);
    traced(world.pages[1], 'a', newer, 8);
    traced(world.pages[0], 'a', '463ac35c9f6413ad', 20_000);
    const bucket = 'easegress_route_request_duration_seconds_bucket';
    expect(exemplars(world.table)).toEqual([
      `${bucket}{route="a",le="0.01"} 2 # {trace_id="${newer}"} 0.008 1700000000.001`,
      `${bucket}{route="a",le="+Inf"} 3 # {trace_id="0000000000000000463ac35c9f6413ad"} 20 1700000000.002`,
    ]);
    expect(text(world.table)).not.toContain('trace_id');
  });

  it('never show the trace of another name, and keep a slow request among fast ones', () => {
    const world = createTable(2000, 1);
    for (let i = 0; i <= exemplarsPerBucket; i++) add(world, `r${i}`);
    traced(world.pages[0], 'r0', older, 3000);
    traced(world.pages[0], 'r0', older, 1);
    traced(world.pages[0], `r${exemplarsPerBucket}`, newer, 1);
    expect(exemplars(world.table).map((line) => /route="(\w+)",le="(.*?)".*id="(\w+)"/.exec(line)?.slice(1))).toEqual([
      ['r0', '5', older],
      [`r${exemplarsPerBucket}`, '0.005', newer],
    ]);
  });

  it('are forgotten with their name', () => {
    const world = createTable(1, 1);
    add(world, 'a');
    traced(world.pages[0], 'a', older, 7);
    world.table.remove('a');
    world.clock.now = 300_000;
    world.table.expire();
    add(world, 'b');
    count((world.pages[0] as SeriesPages).handle('b'), ok);
    expect(exemplars(world.table)).toEqual([]);
  });
});

describe('the metrics page', () => {
  it('lets other work run between the slices of a large page, however many scrapes there are', async () => {
    const metrics = createMetrics(silent);
    let made = 0;
    metrics.collect(function* () {
      for (let i = 0; i < 640; i++, made++) yield `${'x'.repeat(1023)}\n`;
    });
    const scrapes = Promise.all([metrics.render(), metrics.render(), metrics.render()]);
    await setImmediate();
    let peak = 0;
    for (let turn = 0; turn < 40; turn++) {
      const before = made;
      await setImmediate();
      peak = Math.max(peak, made - before);
    }
    await scrapes;
    expect(peak).toBe(64);
  });

  it('has the same samples in OpenMetrics, with its own header lines and end', async () => {
    const metrics = createMetrics(silent);
    metrics.counter({ name: 'easegress_b_total', help: 'The "B".' }, () => 2);
    metrics.counter({ name: 'total_c', help: 'C.' }, () => 3);
    const page = await metrics.render('openmetrics');
    expect(page).toContain('# HELP easegress_b The \\"B\\".\n# TYPE easegress_b counter\neasegress_b_total 2\n');
    expect(page).toContain('# TYPE total_c unknown\ntotal_c 3\n');
    expect(page).toContain('# TYPE process_cpu_seconds counter\nprocess_cpu_seconds_total ');
    expect(page).not.toContain('\n\n');
    expect(page.endsWith('\n# EOF\n')).toBe(true);
  });

  it('escapes the name of an event that a module chose', () => {
    const world = createTable(1, 1);
    const [pages] = world.pages as [SeriesPages];
    pages.assign('f', world.table.assign('f', { events: [] }, 'filter="f"') ?? 0);
    world.table.nameEvent('f', 0, 'a"} 1\nup 0');
    addToCell(pages.handle('f'), 0);
    expect(text(world.table)).toContain('{filter="f",event="a\\"} 1\\nup 0"} 1\n');
  });

  it('omits a metric entirely while it cannot be read, logs that once and counts it', async () => {
    const reported: unknown[] = [];
    const metrics = createMetrics(logTo((level, { metric }) => void reported.push([level, metric])));
    let broken = true;
    metrics.gauge({ name: 'easegress_a', help: 'A.' }, () => 1);
    metrics.counter({ name: 'easegress_b_total', help: 'B.' }, function* () {
      yield [{ name: 'first' }, 2];
      if (broken) throw new Error('no second');
    });
    metrics.gauge({ name: 'easegress_c', help: 'C.' }, () => 3);
    await metrics.render();
    const page = await metrics.render();
    expect(page).toContain('easegress_a 1\n');
    expect(page).not.toContain('easegress_b_total');
    expect(page).toContain('easegress_c 3\n');
    expect(page).toContain('process_resident_memory_bytes');
    expect(page).toContain('easegress_metrics_failed_total 2\n');
    expect(reported).toEqual([['error', 'easegress_b_total']]);
    broken = false;
    expect(await metrics.render()).toContain('easegress_b_total{name="first"} 2\n');
    broken = true;
    await metrics.render();
    expect(reported).toHaveLength(2);
  });

  it('shows the registered metrics, escaped and with help and type, and the stats of the process', async () => {
    const metrics = createMetrics(silent);
    metrics.gauge({ name: 'easegress_a', help: 'A.' }, () => 1);
    metrics.counter({ name: 'easegress_b_total', help: 'B.' }, () => [[{ name: 'x"y\\z\n' }, 2]]);
    const page = await metrics.render();
    expect(page).toContain('# HELP easegress_a A.\n# TYPE easegress_a gauge\neasegress_a 1\n');
    expect(page).toContain('# TYPE easegress_b_total counter\neasegress_b_total{name="x\\"y\\\\z\\n"} 2\n');
    expect(page).toContain('process_resident_memory_bytes');
  });

  it('uses the suffix _total only for counters', async () => {
    const page = await createMetrics(silent).render();
    const types = [...page.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => `${name} ${type}`);
    expect(types).toContain('nodejs_active_resources gauge');
    expect(types.filter((each) => each.includes('_total ') && !each.endsWith(' counter'))).toEqual([]);
  });
});
