import { expect, it } from 'vitest';
import { trafficQuery } from '#proxy/common/contract/reports/traffic.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { answerEndpoints } from './answer-endpoints.ts';
import { TrafficCounter } from './count-traffic.ts';
import { endpointLimits } from './endpoint-tree.ts';
import { MeterTable } from './meter-table.ts';

function thread(budgetBytes = 64 * 1024 * 1024) {
  const clock = new FakeClock();
  const table = new MeterTable({ now: clock.now, timer: () => undefined, budgetBytes, counted() {} });
  const counter = new TrafficCounter(table, null, true);
  return {
    clock,
    table,
    send: (target: string, more: Partial<RequestRecord> = {}, site = 'a') =>
      counter.done(requestTo(site, { target, ...more })),
    counts: async (): Promise<Record<string, number>> => {
      const { rows } = await answerEndpoints(table, { ...trafficQuery.parse({}), limit: 10_000 });
      return Object.fromEntries(rows.map(({ part, totals }) => [part.replace(/^\d* /, ''), totals.requests]));
    },
  };
}

/** A different word without digits for each number. */
const word = (n: number): string => n.toString(10).replaceAll(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)));

it.each([
  ['/', '/'],
  ['/api/orders/?id=7', '/api/orders'],
  ['/api/v2/orders/7001/lines', '/api/v2/orders/*/lines'],
  ['/apis/v1beta1/my_app.js', '/apis/v1beta1/my_app.js'],
  ['/users/ada@example.com', '/users/*'],
  ['/files/a%20b', '/files/*'],
  ['/reset/v123456', '/reset/*'],
  ['/cart;jsessionid=abc', '/*'],
  [`/reset/${'x'.repeat(25)}`, '/reset/*'],
  ['/a/b/c/d/e/f/g/h/secret/more', '/a/b/c/d/e/f/g/h/…'],
])('counts %s as %s, however often it is requested', async (target, name) => {
  const { send, counts } = thread();
  for (let n = 0; n < 100; n++) send(target);
  expect(await counts()).toEqual({ [`GET ${name}`]: 100 });
});

it('tells methods apart, uses the template of an OpenAPI operation, and has a row for requests without a route', async () => {
  const { send, counts } = thread();
  send('/orders', { method: 'POST' });
  send('/orders', { method: 'SECRET' });
  for (const id of ['tea', 'mate']) send(`/orders/${id}`, { operationPath: '/orders/{id}', status: 404 });
  send('/admin', { rule: '', pathIndex: -1, status: 404 });
  expect(await counts()).toEqual({ 'POST /orders': 1, 'OTHER /orders': 1, 'GET /orders/{id}': 2, '(no route)': 1 });
});

it('collapses a position with many values, including a frequent one, and loses no count', async () => {
  const { send, counts } = thread();
  for (let n = 0; n < 100; n++) send('/users/ada/cart');
  for (let n = 0; n < 200; n++) send(`/users/${word(n)}/cart`);
  send('/users/7/cart');
  send('/health');
  expect(await counts()).toEqual({ 'GET /users/*/cart': 301, 'GET /health': 1 });
});

it.each([404, 401, 308, 503])('lets a scanner that gets %i displace no real endpoint', async (status) => {
  const { send, counts } = thread();
  send('/api/orders/1');
  for (let n = 0; n < 5000; n++) send(`/${word(n)}`, { status });
  send('/api/orders/2');
  send('/late');
  expect(await counts()).toEqual({ 'GET /api/orders/*': 2, 'GET /late': 1, '(other paths)': 5000 });
});

it('takes no room from the meters of routes, and frees its own', async () => {
  const { send, table, clock } = thread(400_000);
  for (let n = 0; n < 20_000; n++) send(`/${word(n % 30)}/${word((n / 30) | 0)}`, {}, `site-${n % 7}`);
  send('/', {}, 'last');
  await table.sweep();
  expect([table.isPartial, table.find(requestTo('last').rule, '0') === null]).toEqual([false, false]);
  expect(table.endpointRoom.bytes).toBeLessThan(150_000);
  clock.advance(920_000);
  await table.sweep();
  expect(table.endpointRoom.bytes).toBe(0);
});

it('counts every request once, within its bound, and shows no digit outside a version', async () => {
  const segment = fc.oneof(fc.nat(60).map(word), fc.constantFrom('', 'v1', 'a1', '*', '**', '%2F', 'api'));
  const request = fc.tuple(fc.array(segment, { maxLength: 10 }), fc.constantFrom(200, 200, 200, 404, 500));
  const holds = fc.asyncProperty(fc.array(request, { minLength: 300, maxLength: 900 }), async (requests) => {
    const { send, counts } = thread();
    for (const [segments, status] of requests) send(`/${segments.join('/')}`, { status });
    const counted = Object.entries(await counts());
    expect(counted.reduce((sum, [, count]) => sum + count, 0)).toBe(requests.length);
    expect(counted.length).toBeLessThanOrEqual(endpointLimits.perRoute + 1);
    expect(counted.filter(([name]) => /a1|%/.test(name))).toEqual([]);
  });
  await fc.assert(holds, { numRuns: 10 });
});
