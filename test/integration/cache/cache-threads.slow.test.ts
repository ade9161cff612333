import type { ServerResponse } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type CachedSite, counting, fresh, startCachedSite } from '#test/support/gateway/cached-site.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

let site: CachedSite;

beforeAll(async () => {
  site = await startCachedSite({ plain: { memoryCache: { maxWait: '10m' } } }, { threads: 2 });
}, 60_000);

afterAll(() => site[Symbol.asyncDispose]());

async function untilInFlight(count: number): Promise<void> {
  const page = async (): Promise<string> => (await site.world.metrics()).join('\n');
  await expect
    .poll(page, { timeout: 30_000 })
    .toMatch(new RegExp(`^easegress_http_requests_in_flight.* ${count}$`, 'm'));
}

it('sends one request to the server for 1,000 clients on two threads', async () => {
  const { promise, resolve } = Promise.withResolvers<ServerResponse>();
  const page = site.page(resolve);
  const answers = Promise.all(Array.from({ length: 1000 }, () => page.get()));
  await untilInFlight(1000);
  (await promise).writeHead(200, fresh).end('popular');
  expect((await answers).filter(({ body }) => body === 'popular')).toHaveLength(1000);
  expect(page.requests).toHaveLength(1);
});

it('purges for all threads at once', async () => {
  const page = site.page(counting());
  for (const expected of ['1', '2', '3']) {
    const answers = await Promise.all(Array.from({ length: 40 }, () => page.get()));
    expect(new Set(answers.map(({ body }) => body))).toEqual(new Set([expected]));
    await site.purge({ url: page.path });
  }
});

it('keeps its responses and releases the lease when threads die', async () => {
  allowLoggedError(/data thread ended.*(asked to crash|with code 1)/);
  const kept = site.page(counting());
  await kept.get();
  const { promise, resolve } = Promise.withResolvers<void>();
  const page = site.page((response, count) => (count === 1 ? resolve() : response.end('served')));
  const lost = page.get().catch(() => 'lost');
  await promise;
  const { threads } = site.world.proxy().runtime;
  await Promise.all([threads.kill(0), threads.kill(1)]);
  await threads.started();
  expect([await lost, (await page.get()).body, (await kept.get()).body]).toEqual(['lost', 'served', '1']);
});
