// Known traffic on two proxies, while pools and rules are inserted, moved and removed.

import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { topPage } from '#operator/admin/traffic/page.ts';
import { topCommand } from '#operator/commands/top/top.ts';
import { get } from '#test/support/clients/answers.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';

const run = new AsyncDisposableStack();
let held = Promise.withResolvers<ServerResponse>();
let world: World;
let origin = '';

beforeAll(async () => {
  // Responds with the status that the path begins with. The test itself ends the response to /200/held.
  const http = run.use(
    createServer(({ url = '' }, response) => {
      if (url === '/200/held') held.resolve(response);
      else response.writeHead(Number(url.split('/')[1])).end();
    }),
  );
  await once(http.listen(0, '127.0.0.1'), 'listening');
  origin = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
});
afterAll(() => run.disposeAsync());

// The operator shares the proxies' answers for a second, so a test must not inherit the operator of another.
beforeEach(async () => {
  world = await startWorld({ manifests: {}, proxies: 2 });
  return () => world[Symbol.asyncDispose]();
});

const answering = (status: number) => ({ servers: [{ url: `${origin}/${status}` }] });
const canary = (version: string, status: number) => ({
  filter: { headers: { 'X-Version': { exact: version } } },
  ...answering(status),
});
const site = (name: string, port: number, pools: object[], more = {}): Promise<void> =>
  world.write(
    `${name}.yaml`,
    manifest(
      server(`to-${name}`, port, [route('/', name)]),
      pipeline(name, [{ name: 'proxy', kind: 'Proxy', pools }], more),
    ),
  );

/** The proxies take turns. Returns the statuses that occurred. */
async function send(port: number, count: number, request: string): Promise<number[]> {
  const statuses = new Set<number>();
  for (let sent = 0; sent < count; sent++)
    statuses.add((await world.ask(port + (sent % 2) * portStep, request)).status);
  return [...statuses];
}

/** The requests of both proxies as `LABEL CLASS`, for the labels that begin with `prefix`. Digests are left out. */
async function metrics(family: string, prefix: string): Promise<Record<string, number[]>> {
  const series = new Map<string, number>();
  for (const line of [...(await world.metrics(0)), ...(await world.metrics(1))]) {
    if (!line.startsWith(`easegress_${family}_requests_total{${family}="${prefix}`) || line.endsWith(' 0')) continue;
    const [, label = '', , codeClass, count] = line.split('"');
    const key = `${label.slice(prefix.length)} ${codeClass}`;
    series.set(key, (series.get(key) ?? 0) + Number(count?.slice(1)));
  }
  const counts: Record<string, number[]> = {};
  for (const [key, count] of series) (counts[key.replace(/-[\da-f]{6}/, '')] ??= []).push(count);
  return counts;
}

async function top(view: string, name: string): Promise<[string, number, number][]> {
  const { out } = await runCommand(topCommand, ['--debug', String(world.debugPorts[0]), '--view', view, '-o', 'json']);
  const rows = topPage.parse(JSON.parse(out)).rows.filter(({ id }) => id.includes(name));
  return rows
    .map(({ id, totals }): [string, number, number] => [id, totals.requests, totals.errors])
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
}

async function status(name: string): Promise<unknown> {
  const response = await fetch(`http://127.0.0.1:${world.debugPorts[0]}/status/objects/${name}`);
  return Object.values((await response.json()) as object)[0];
}

it('keeps the figures of each pool, also for a request that runs during an edit', async () => {
  const port = await reservePort(2);
  const [stable, two, three] = [answering(200), canary('two', 500), canary('three', 404)];
  const version = (name: string): string => get('/', 'a.test', `X-Version: ${name}`);
  await site('app', port, [stable]);
  await send(port, 8, get('/'));
  held = Promise.withResolvers();
  const running = world.ask(port, get('/held'));
  const response = await held.promise;
  await site('app', port, [two, stable]);
  response.end();
  await running;
  await send(port, 4, version('two'));
  await site('app', port, [stable, three, two]);
  await send(port, 3, version('three'));
  await send(port, 2, version('two'));
  await site('app', port, [three, stable]);
  await send(port, 2, get('/'));

  expect(await metrics('upstream', 'default/app/proxy/')).toEqual({
    'main 2xx': [11],
    'candidate:x-version 5xx': [6],
    'candidate:x-version 4xx': [3],
  });
  const stat = (count: number, errCount: number) => ({ stat: { count, errCount } });
  expect(await status('app')).toMatchObject({
    status: { filters: { proxy: { mainPool: stat(11, 0), candidatePools: [stat(3, 3)] } } },
  });
  expect(await top('pools', '/app/')).toEqual([
    [expect.stringContaining('candidate:x-version'), 6, 6],
    ['upstream/default/app/proxy/pools[0]', 3, 3],
    ['upstream/default/app/proxy/pools[1]', 11, 0],
  ]);
});

it('keeps the figures of each rule and its backendPool', async () => {
  const port = await reservePort(2);
  const rules = (...all: object[]) => world.write('web.yaml', manifest(server('web', port, [], { rules: all })));
  const rule = (host: string, pathPrefix: string, code: number) => ({
    host,
    paths: [{ pathPrefix, backendPool: answering(code) }],
  });
  const [shop, posts, feed] = [
    rule('shop.test', '/', 200),
    rule('blog.test', '/posts', 500),
    rule('blog.test', '/feed', 502),
  ];
  await rules(shop);
  await send(port, 6, get('/', 'shop.test'));
  await rules(posts, feed, shop);
  await send(port, 4, get('/posts', 'blog.test'));
  await send(port, 3, get('/feed', 'blog.test'));
  await rules({ ...rule('shop.test', '/', 201), hosts: [{ value: 'www.shop.test' }] }, feed, posts);
  await send(port, 2, get('/', 'www.shop.test'));

  const blog = { 'blog.test/posts* 5xx': [4], 'blog.test/feed* 5xx': [3] };
  expect(await metrics('route', 'HTTPServer/default/web/')).toEqual({ 'shop.test 2xx': [8], ...blog });
  expect(await metrics('pipeline', 'default/GENERATED-web/')).toEqual({ 'shop.test/* 2xx': [8], ...blog });
  expect(await metrics('upstream', 'default/GENERATED-web/shop.test/')).toEqual({ '*/proxy/main 2xx': [8] });
  const expected = [
    [8, 0],
    [3, 3],
    [4, 4],
  ];
  for (const view of ['routes', 'pipelines', 'filters', 'pools', 'servers']) {
    const rows = await top(view, view === 'routes' ? '/web/' : 'GENERATED-web-');
    expect({ view, counts: rows.map(([, ...counts]) => counts) }).toEqual({ view, counts: expected });
  }
});

it('leaves an open circuit breaker with its pool', async () => {
  const port = await reservePort(2);
  const resilience = [{ name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 2, waitDurationInOpenState: '1h' }];
  const fused = (...pools: object[]) =>
    site(
      'fused',
      port,
      pools.map((pool) => Object.assign(pool, { circuitBreakerPolicy: 'fuse' })),
      { resilience },
    );
  const tester = get('/', 'a.test', 'X-Version: two');
  await fused(canary('two', 500), answering(200));
  expect(await send(port, 6, tester)).toEqual([500, 503]);
  await fused(answering(200), canary('two', 500));
  expect(await send(port, 2, get('/'))).toEqual([200]);
  expect(await send(port, 2, tester)).toEqual([503]);
  await fused(answering(200));
  expect(await send(port, 2, get('/'))).toEqual([200]);
  expect(await world.metrics()).toContain('easegress_upstream_breaker_state{upstream="default/fused/proxy/main"} 0');
});
