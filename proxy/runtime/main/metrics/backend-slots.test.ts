import { describe, expect, it } from 'vitest';
import { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import { SeriesPages, slotsPerPage } from '#proxy/common/process/metrics/series.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { compileRule } from '#proxy/router/rule.ts';
import type { ToThread } from '#proxy/runtime/threads/thread-messages.ts';
import { BackendCounter } from '#proxy/telemetry/metrics/backend-counts.ts';
import type { RecordedPath } from '#proxy/telemetry/metrics/record.ts';
import { ResponseCounter } from '#proxy/telemetry/metrics/response-counts.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { backendText } from './backend-metrics.ts';
import { BackendSlots } from './backend-slots.ts';

const keepMs = 300_000;
const dayMs = 24 * 3_600_000;
/** `name` is that of an Ingress, or `INGRESS/HOST`. */
const ruleOf = (name: string): string => `rule/Ingress/shop/${name.includes('/') ? name : `${name}/a.test`}`;

/** Two data threads and the main thread. Messages to the main thread wait until the page is read. */
function createProxy(cap = 1000, withNginx = false) {
  let time = 0;
  const now = (): number => time;
  const table = new SeriesTable(2, { families: [], cap, keepMs, now });
  const slots = new BackendSlots({ table, keepMs, now });
  const wanted: string[] = [];
  const pages = [0, 1].map((thread) => new SeriesPages(table.pages(thread)[0] as SharedArrayBuffer));
  const counters = pages.map((each) => new BackendCounter(each, { withNginx, wantSlot: (name) => wanted.push(name) }));
  const post = (message: ToThread): void =>
    pages.forEach((each, thread) => {
      if (message.type === 'releaseSeries') for (const name of message.names) each.release(name);
      if (message.type !== 'assignSeries') return;
      each.addPage(Math.floor(message.slot / slotsPerPage), message.pages[thread] as SharedArrayBuffer);
      each.assign(message.name, message.slot);
    });
  const paths = new Map<string, RecordedPath | null>();
  const responses = new ResponseCounter(pages[0] as SeriesPages, {
    countsAll: false,
    wantSlot: (name) => wanted.push(name),
  });
  return {
    refuse: (status: number) => responses.done({ ...requestTo('web'), path: null, status, upstreams: [] }),
    request(
      name: string,
      { thread = 0, prefix = '/', status = 200, sent = 200, error = null as ProxyErrorCode | null } = {},
    ): void {
      const content = { hosts: [], ipFilter: null, paths: [openPath] };
      const path = paths.getOrInsertComputed(`${name} ${prefix}`, () => {
        const [compiled] = compileRule<never>(name, content, () => expect.unreachable()).paths;
        return compiled === undefined ? null : { ...compiled, prefix };
      });
      const call = {
        upstream: 'upstream/a',
        title: 'proxy#main',
        endpoints: 'endpoints/shop/app/80',
        endpoint: '',
        durationMs: 1,
      };
      const upstreams = [{ ...call, status, error }];
      counters[thread]?.done({
        ...requestTo(name),
        rule: ruleOf(name),
        path,
        status: sent,
        upstreams,
      });
    },
    /** Route, status and count of each series that is not zero. */
    counts(): string[] {
      for (const name of wanted.splice(0)) slots.assign(name, { post });
      const page = [...backendText(slots, 'prometheus', false)].join('');
      return Array.from(page.matchAll(/route_name="(\w+)".*status="(\w+)"\} ([1-9]\d*)/g), (found) =>
        found.slice(1).join(' '),
      );
    },
    /** Host and path of each series that is shown under the names of ingress-nginx. */
    nginxPaths(): string[] {
      const series = [...slots.all()].flatMap((backend) => backend.series);
      return series.flatMap(({ labels: { nginx } }) => (nginx === undefined ? [] : `${nginx.host}${nginx.path}`));
    },
    sweepAfter(ms: number, ...routes: string[]): void {
      time += ms;
      slots.sweep(routes.map(ruleOf), { post });
    },
  };
}

describe('the series of backends', () => {
  it('lose no request that ended before its series had a slot, in any thread and on any page', () => {
    const proxy = createProxy();
    const names = Array.from({ length: slotsPerPage + 10 }, (_, index) => `r${index}`);
    for (const round of [1, 2]) {
      for (const name of names) for (const thread of [0, 1, 1]) proxy.request(name, { thread });
      expect(proxy.counts()).toEqual(names.map((name) => `${name} 200 ${3 * round}`));
    }
  });

  it.each([
    ['a status without a registered meaning as its class', { status: 587, sent: 587 }, '5xx'],
    [
      'a call without a response with the status that the client got',
      { status: 0, error: 'ConnectFailed', sent: 502 },
      '502',
    ],
    [
      'a failure that the client did not see with its own status',
      { status: 0, error: 'UpstreamTimeout', sent: 200 },
      '504',
    ],
    ['a client that left as 499', { status: 0, error: 'ClientAbort', sent: 499 }, '499'],
  ] as const)('count %s', (_title, outcome, status) => {
    const proxy = createProxy();
    proxy.request('web', outcome);
    expect(proxy.counts()).toEqual([`web ${status} 1`]);
  });

  it('end five minutes after their route, and give their slot to a series that found no room', () => {
    const proxy = createProxy(1);
    for (const name of ['old', 'new', 'new']) proxy.request(name);
    expect(proxy.counts()).toEqual(['old 200 1']);
    proxy.sweepAfter(keepMs - 1, 'new');
    expect(proxy.counts()).toEqual(['old 200 1']);
    proxy.sweepAfter(1, 'new');
    expect(proxy.counts()).toEqual(['new 200 2']);
  });

  it("lose no room to the gateway's own responses", () => {
    const proxy = createProxy(1);
    proxy.refuse(404);
    proxy.request('web');
    expect(proxy.counts()).toEqual(['web 200 1']);
  });

  it('show further statuses by their class at the cap, so that the error rate stays right', () => {
    const proxy = createProxy(1);
    for (const status of [200, 500, 503, 404]) proxy.request('web', { status });
    proxy.request('other', { status: 500 });
    expect(proxy.counts()).toEqual(['web 200 1', 'web 5xx 2', 'web 4xx 1']);
    for (const thread of [0, 1]) proxy.request('web', { status: 500, thread });
    expect(proxy.counts()).toEqual(['web 200 1', 'web 5xx 4', 'web 4xx 1']);
    proxy.sweepAfter(keepMs, 'other');
    proxy.request('web', { status: 500 });
    expect(proxy.counts()).toEqual(['other 500 1']);
  });

  it('end together after a day without requests, and begin again with the next one', () => {
    const proxy = createProxy();
    proxy.request('web', { status: 500 });
    for (let day = 0; day < 2; day++) {
      proxy.request('web');
      proxy.counts();
      proxy.sweepAfter(dayMs, 'web');
    }
    expect(proxy.counts()).toEqual(['web 500 1', 'web 200 2']);
    proxy.sweepAfter(dayMs, 'web');
    expect(proxy.counts()).toEqual([]);
    proxy.request('web');
    expect(proxy.counts()).toEqual(['web 200 1']);
  });

  it('end for the removed hosts and idle paths of an Ingress, while the count of their backend never decreases', () => {
    const proxy = createProxy(3, true);
    proxy.request('web/a.test', { prefix: '/old' });
    for (const host of ['a.test', 'removed.test', 'waiting.test']) proxy.request(`web/${host}`);
    expect(proxy.counts()).toEqual(['web 200 3']);
    proxy.sweepAfter(keepMs, 'web/a.test', 'web/waiting.test');
    expect(proxy.nginxPaths()).toEqual(['a.test/old', 'a.test/', 'waiting.test/']);
    expect(proxy.counts()).toEqual(['web 200 4']);
    proxy.request('web/a.test');
    proxy.sweepAfter(dayMs, 'web/a.test');
    expect(proxy.nginxPaths()).toEqual(['a.test/']);
    expect(proxy.counts()).toEqual(['web 200 5']);
    proxy.sweepAfter(keepMs);
    expect(proxy.counts()).toEqual([]);
  });
});
