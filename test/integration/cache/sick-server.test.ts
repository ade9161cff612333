// The cache in front of a server that hangs or fails.

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { type CachedSite, cacheStatus, fresh, startCachedSite } from '#test/support/gateway/cached-site.ts';

let site: CachedSite;

beforeAll(async () => {
  site = await startCachedSite({
    patient: { memoryCache: { maxWait: '1h' } },
    hasty: { memoryCache: { maxWait: '50ms' } },
  });
});

afterAll(() => site[Symbol.asyncDispose]());

/** The test itself sends the responses. `call(n)` waits for the nth request to the server. */
function heldPage(pipeline: string) {
  const responses: ServerResponse[] = [];
  const page = site.page((response) => responses.push(response), pipeline);
  const call = async (n: number): Promise<ServerResponse> => {
    await expect.poll(() => responses.length, { interval: 5 }).toBeGreaterThanOrEqual(n);
    return responses[n - 1] as ServerResponse;
  };
  return { page, call };
}

async function stalePage(pipeline: string, directive = 'stale-if-error=600') {
  const held = heldPage(pipeline);
  const answer = held.page.get();
  (await held.call(1)).writeHead(200, { 'Cache-Control': `max-age=10, ${directive}`, Age: 20, ETag: '"a"' }).end('old');
  await answer;
  return held;
}

async function untilInFlight(count: number): Promise<void> {
  const line = new RegExp(`^easegress_http_requests_in_flight\\{.*\\} ${count}$`, 'm');
  await expect.poll(async () => (await site.world.metrics()).join('\n'), { interval: 5 }).toMatch(line);
}

it('serves a stale page without waiting once a fetch is overdue, until that fetch succeeds', async () => {
  const { page, call } = await stalePage('hasty');
  const first = page.get();
  const slow = await call(2);
  // The gateway runs in this process, so its timer for `maxWait` fires before this later and longer one.
  await sleep(60);
  expect(cacheStatus(await page.get())).toContain('hit; detail=stale-if-error');
  slow.writeHead(200, fresh).end('new');
  expect([(await first).body, (await page.get()).body]).toEqual(['new', 'new']);
});

it('continues to fetch a stale page after its only client has given up', async () => {
  const { page, call } = await stalePage('patient');
  const client = new KeptConnection(site.port);
  client.raw.send(get(page.path));
  const slow = await call(2);
  await client[Symbol.asyncDispose]();
  await untilInFlight(0);
  slow.writeHead(200, fresh).end('new');
  await expect.poll(async () => (await page.get('Cache-Control: only-if-cached')).body).toBe('new');
});

it('ends the fetch with its client, and serves nothing stale, without stale-if-error', async () => {
  const { page, call } = await stalePage('hasty', 'public');
  const client = new KeptConnection(site.port);
  client.raw.send(get(page.path));
  const closed = once(await call(2), 'close');
  await client[Symbol.asyncDispose]();
  await closed;
  const next = page.get();
  (await call(3)).end('new');
  expect((await next).body).toBe('new');
});

it.each<[string, (response: ServerResponse) => unknown]>([
  ['503', (response) => response.writeHead(503).end()],
  ['429', (response) => response.writeHead(429).end()],
  ['an invalid response', (response) => response.socket?.end('nonsense\r\n\r\n')],
  ['a broken body', (response) => response.writeHead(200, fresh).write('half', () => response.socket?.end())],
])('sends one further request for all waiting clients after %s', async (_, fail) => {
  const { page, call } = heldPage('patient');
  const first = page.get().catch(() => null);
  const failing = await call(1);
  const waiting = Promise.all(Array.from({ length: 10 }, async () => (await page.get()).body));
  await untilInFlight(11);
  fail(failing);
  await first;
  (await call(2)).writeHead(200, fresh).end('page');
  expect(await waiting).toEqual(Array.from({ length: 10 }, () => 'page'));
  expect(page.requests).toHaveLength(2);
});

it.each([
  { status: 503, waits: 2 },
  { status: 403, waits: 1 },
])('lets all clients ask the server after $waits responses with $status', async ({ status, waits }) => {
  const { page, call } = heldPage('patient');
  const answers = Promise.all(Array.from({ length: 5 }, async () => (await page.get()).status));
  await untilInFlight(5);
  for (let n = 1; n <= 5; n++) {
    if (n > waits) await call(5);
    (await call(n)).writeHead(status).end();
  }
  expect(new Set(await answers)).toEqual(new Set([status]));
});
