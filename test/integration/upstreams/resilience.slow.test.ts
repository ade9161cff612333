import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin, type RawConnection, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Resilience policies of pipelines, from the object to what clients and servers see.

let world: World;
let port = 0;
const rest = new AsyncDisposableStack();

beforeAll(async () => {
  port = await reservePort();
  world = rest.use(await startWorld({ manifests: {}, threads: 2 }));
});

afterAll(() => rest.disposeAsync());

async function origin(act: (connection: RawConnection) => void): Promise<RawOrigin> {
  return rest.use(await startRawOrigin((connection) => connection.onRequest(() => act(connection))));
}

/** Serves the path `/name` from a pool of these servers. */
async function serve(name: string, resilience: object[], pool: object, ...origins: RawOrigin[]): Promise<void> {
  const servers = origins.map((each) => ({ url: `http://127.0.0.1:${each.port}` }));
  const filters = [{ name: 'proxy', kind: 'Proxy', pools: [{ servers, ...pool }] }];
  const web = server(`web-${name}`, port, [], { rules: [{ host: `${name}.test`, paths: [route('/', name)] }] });
  await world.write(`${name}.yaml`, manifest(web, pipeline(name, filters, { resilience })));
}

const ask = (name: string, method = 'GET') =>
  world.ask(port, `${method} /${name} HTTP/1.1\r\nHost: ${name}.test\r\nContent-Length: 0\r\n\r\n`);

/** The events that the pool of a pipeline has counted. */
async function events(name: string): Promise<Record<string, number>> {
  const lines = (await world.metrics()).filter((line) =>
    line.startsWith(`easegress_upstream_events_total{upstream="default/${name}/`),
  );
  return Object.fromEntries(lines.map((line) => [/event="(\w+)"/.exec(line)?.[1] ?? '', Number(line.split(' ')[1])]));
}

async function states(): Promise<unknown> {
  return (await fetch(`http://127.0.0.1:${world.proxy().admin.debugPort}/debug/live`)).json();
}

const busy = answer('no', 'HTTP/1.1 503 Busy');

it('names the failing servers, with the reason, in a pool without any policy', async () => {
  const bad = await origin((connection) => connection.send(busy));
  const good = await origin((connection) => connection.send(answer('yes')));
  await serve('bare', [], {}, bad, good);
  for (let i = 0; i < 12; i++) await ask('bare');
  const failing = {
    object: 'Pipeline default/bare',
    subject: `server 127.0.0.1:${bad.port}`,
    state: 'failing',
    reason: expect.stringContaining('(status 503)'),
  };
  await expect.poll(states, { timeout: 20_000 }).toMatchObject([failing]);
  expect(world.logs.filter(({ message }) => message === 'server is failing')).toHaveLength(1);
});

describe('Retry', () => {
  it('hides a failing server from clients, and the access log shows each attempt', async () => {
    const bad = await origin((connection) => connection.send(busy));
    const good = await origin((connection) => connection.send(answer('yes')));
    const again = { name: 'again', kind: 'Retry', waitDuration: '1ms' };
    await serve('hidden', [again], { retryPolicy: 'again' }, bad, good);
    for (let i = 0; i < 6; i++) expect(await ask('hidden')).toMatchObject({ status: 200, body: 'yes' });
    expect(bad.requests.length).toBeGreaterThan(0);
    const line = await world.logged('/hidden');
    expect(line['easegress.upstreams']).toMatchObject([{ status: 503 }, { status: 200 }]);
  });

  it('lets no GET fail while one of five servers returns 500, resets connections or hangs', async () => {
    const faults = [
      (connection: RawConnection) => connection.send(answer('no', 'HTTP/1.1 500 Broken')),
      (connection: RawConnection) => connection.reset(),
      () => {},
    ];
    const again = { name: 'again', kind: 'Retry', waitDuration: '1ms' };
    for (const [index, fault] of faults.entries()) {
      const servers = [await origin(fault)];
      for (let i = 0; i < 4; i++) servers.push(await origin((connection) => connection.send(answer('yes'))));
      await serve(`five${index}`, [again], { retryPolicy: 'again', timeout: '5s' }, ...servers);
      const answers = await Promise.all(Array.from({ length: 100 }, () => ask(`five${index}`)));
      expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
      expect(servers[0]?.requests.length).toBeGreaterThan(0);
    }
  });

  it('does not retry a POST that was already sent', async () => {
    const bad = await origin((connection) => connection.send(busy));
    await serve('post', [{ name: 'again', kind: 'Retry', waitDuration: '1ms' }], { retryPolicy: 'again' }, bad);
    expect((await ask('post', 'POST')).status).toBe(503);
    expect(bad.requests.length).toBe(1);
    expect((await ask('post')).status).toBe(503);
    expect(bad.requests.length).toBe(4);
    expect(await events('post')).toEqual({ retry: 2, retry_not_repeatable: 1, retry_attempts_exhausted: 1 });
  });

  it('does not double the load on a server that fails every request, and reports that', async () => {
    const bad = await origin((connection) => connection.send(busy));
    await serve('outage', [{ name: 'again', kind: 'Retry', waitDuration: '1ms' }], { retryPolicy: 'again' }, bad);
    await Promise.all(Array.from({ length: 200 }, () => ask('outage')));
    expect(bad.requests.length).toBeLessThan(400);
    expect(await states()).toContainEqual(
      expect.objectContaining({ object: 'Pipeline default/outage', state: 'exhausted' }),
    );
    expect((await events('outage'))['retry_budget_exhausted']).toBeGreaterThan(0);
  });
});

describe('CircuitBreaker', () => {
  it('shields a server that fails too often, in all threads and after a pipeline change', async () => {
    let reply = busy;
    const server = await origin((connection) => connection.send(reply));
    const policy = { name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 4, waitDurationInOpenState: '1h' };
    await serve('fuse', [policy], { circuitBreakerPolicy: 'fuse' }, server);
    for (let i = 0; i < 4; i++) expect((await ask('fuse')).body).toBe('no');
    reply = answer('yes');
    expect(await ask('fuse')).toMatchObject({ status: 503, body: '' });
    await serve('fuse', [policy], { circuitBreakerPolicy: 'fuse', timeout: '7s' }, server);
    expect(await ask('fuse')).toMatchObject({ status: 503, body: '' });
    expect(server.requests.length).toBe(4);
    expect(await events('fuse')).toEqual({ breaker_opened: 1, breaker_rejected: 2 });
    expect(await world.metrics()).toContain('easegress_upstream_breaker_state{upstream="default/fuse/proxy/main"} 1');
    expect(await states()).toContainEqual(
      expect.objectContaining({ state: 'open', reason: '4 of 4 calls failed (threshold 50%)' }),
    );
    expect(world.logs.filter(({ message }) => message === 'circuit breaker is open')).toMatchObject([
      { fields: { upstream: 'default/fuse/proxy/main', reason: '4 of 4 calls failed (threshold 50%)' } },
    ]);
    // A different policy gets a new circuit.
    await serve('fuse', [{ ...policy, slidingWindowSize: 5 }], { circuitBreakerPolicy: 'fuse' }, server);
    expect((await ask('fuse')).body).toBe('yes');
  });

  it.each([
    ['FORCED_OPEN', 0, { breaker_rejected: 3 }],
    ['METRICS_ONLY', 3, { breaker_opened: 1, breaker_rejected: 2 }],
    ['DISABLED', 3, {}],
  ])('makes mode %s send %i of 3 requests to a failing server', async (mode, sent, counted) => {
    const name = mode.toLowerCase().replace('_', '-');
    const bad = await origin((connection) => connection.send(busy));
    await serve(
      name,
      [{ name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 1, mode }],
      { circuitBreakerPolicy: 'fuse' },
      bad,
    );
    for (let i = 0; i < 3; i++) await ask(name);
    expect([bad.requests.length, await events(name)]).toEqual([sent, counted]);
  });
});

describe('TimeLimiter', () => {
  it('ends a request with 504, however many attempts are left', async () => {
    const silent = await origin(() => {});
    const policies = [
      { name: 'again', kind: 'Retry', maxAttempts: 1000, waitDuration: '1ms' },
      { name: 'soon', kind: 'TimeLimiter', timeoutDuration: '200ms' },
    ];
    await serve('late', policies, { retryPolicy: 'again', timeLimiterPolicy: 'soon', timeout: '50ms' }, silent);
    expect((await ask('late')).status).toBe(504);
    expect(silent.requests.length).toBeGreaterThan(0);
  });
});
