// A gateway whose wall clock is set while it runs (test/support/clocks.cjs).

import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { consumer, keyOf } from '#test/support/fixtures/consumers.ts';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { reservePort } from '#test/support/ports.ts';

const dayMs = 86_400_000;

it('ends periods by the calendar and verdicts by either clock, and restores its totals', async () => {
  const [port, issuerPort] = [await reservePort(), await reservePort()];
  let active = true;
  await using issuer = createServer((_, response) =>
    response.writeHead(active ? 200 : 401).end(JSON.stringify({ active })),
  );
  await once(issuer.listen(issuerPort, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${issuerPort}/`;
  const introspection = (cacheDuration: string) => ({
    kind: 'Validator',
    oauth2: { tokenIntrospect: { endPoint: url, cacheDuration } },
  });
  const filters = Object.entries({
    brief: introspection('500ms'),
    lasting: introspection('1h'),
    forwarded: { kind: 'ForwardAuth', url, timeout: '720h', cache: { key: 'all', durations: { any: '1h' } } },
    quota: { kind: 'ConsumerAuth' },
    daily: {
      kind: 'RateLimiter',
      policies: [{ name: 'p', scope: 'fleet', limitForPeriod: 1, limitRefreshPeriod: '24h' }],
      urls: [{ url: { prefix: '/' }, policyRef: 'p' }],
    },
  });
  const answer = { name: 'answer', kind: 'Mock', rules: [{ match: {}, code: 200 }] };
  const objects = manifest(
    server(
      'web',
      port,
      filters.map(([name]) => route(`/${name}`, name)),
    ),
    ...filters.map(([name, filter]) => pipeline(name, [{ name, ...filter }, answer])),
    object('Plan', 'small', { quota: { requestsPerMonth: 10_000 } }),
    consumer('ada', { plan: 'small', keys: [keyOf('key')] }),
  );
  // The gateway starts at noon, so that no period ends by itself.
  const toNoon = dayMs / 2 - (Date.now() % dayMs);
  const file = join(folderWith({ offset: String(toNoon) }), 'offset');
  const setClock = (days: number): void => {
    writeFileSync(`${file}.next`, String(toNoon + days * dayMs));
    renameSync(`${file}.next`, file);
  };
  await using _gateway = await GatewayProcess.start({ 'all.yaml': objects }, [], { TEST_CLOCK_ERROR_FILE: file });
  const ask = (path: string) =>
    fetch(`http://127.0.0.1:${port}/${path}`, { method: 'HEAD', headers: { Authorization: 'Bearer key' } });
  const status = async (path: string) => (await ask(path)).status;
  const rateLimit = async (path: string) => (await ask(path)).headers.get('RateLimit') ?? '';
  const resetDays = async (path: string) => Number(/;t=(\d+)/.exec(await rateLimit(path))?.[1]) / 86_400;
  for (const [name] of filters) await expect.poll(() => status(name)).toBe(200);
  let sent = 1;
  const forgottenRequests = async () => Number(/;r=(\d+)/.exec(await rateLimit('quota'))?.[1]) - (10_000 - ++sent);

  active = false;
  setClock(-0.25);
  await expect.poll(() => status('brief')).toBe(401);
  expect(await Promise.all(['lasting', 'forwarded', 'daily'].map(status))).toEqual([200, 200, 429]);

  setClock(400);
  expect(await Promise.all(['lasting', 'forwarded'].map(status))).toEqual([401, 401]);
  await expect.poll(() => status('daily')).toBe(200);
  // Requests that reach the leader only after the jump count in the new month, so the clock may have to jump again.
  let [days, forgotten] = [400, 0];
  const forgottenOrJump = async () => {
    forgotten = await forgottenRequests();
    if (!(forgotten > 0)) setClock((days += 40));
    return forgotten;
  };
  await expect.poll(forgottenOrJump, { interval: 1000 }).toBeGreaterThan(0);

  setClock(0);
  await expect.poll(() => resetDays('daily')).toBeCloseTo(0.5, 1);
  await expect.poll(forgottenRequests).toBeLessThan(forgotten);
  expect(await resetDays('quota')).toBeLessThan(31);
});
