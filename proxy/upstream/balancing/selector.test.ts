import { describe, expect, it, onTestFinished } from 'vitest';
import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, PushBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { UpstreamRequest } from '../upstream.ts';

const outliers = { failures: 3, baseMs: 30_000, maxMs: 70_000, maxPercent: 50, codes: [] };

/** Server n responds with `statuses[n]` and its number, or not at all for 0. */
async function start(statuses: number[], content: Partial<UpstreamContent>) {
  const rest = new AsyncDisposableStack();
  onTestFinished(() => rest.disposeAsync());
  const origins = await Promise.all(
    statuses.map(async (_, n) =>
      rest.use(
        await startRawOrigin((connection) =>
          connection.onRequest(() => {
            if (statuses[n] !== 0) connection.send(answer(`${n}`, `HTTP/1.1 ${statuses[n]} X`));
          }),
        ),
      ),
    ),
  );
  const upstreams = rest.use(new TestUpstreams());
  const upstream = upstreams.create(upstreamContentOf({ servers: origins.map(({ port }) => ({ port })), content }));
  return {
    origins,
    upstream,
    clock: upstreams.clock,
    send: (request: Partial<UpstreamRequest> = {}): Answer => {
      const received = new Answer();
      received.call = upstream.send(makeRequest(request), received);
      return received;
    },
    /** How many of these requests the first server gets. */
    reached: async (requests: number): Promise<number> => {
      let count = 0;
      for (let i = 0; i < requests; i++) if ((await ask(upstream)).text === '0') count++;
      return count;
    },
  };
}

describe('outlier detection', () => {
  it('ejects for longer each time, up to the maximum, until the server recovers', async () => {
    const statuses = [503, 200];
    const { reached, clock } = await start(statuses, { outliers });
    expect(await reached(10)).toBe(3);
    for (const ms of [30_000, 60_000, 70_000]) {
      clock.advance(ms - 1);
      expect(await reached(4)).toBe(0);
      clock.advance(1);
      expect(await reached(4)).toBe(1);
    }
    statuses[0] = 200;
    clock.advance(70_000);
    expect(await reached(10)).toBe(5);
  });

  it('counts only consecutive responses with a failure code', async () => {
    const statuses = [0, 200];
    const { reached } = await start(statuses, { outliers: { ...outliers, codes: [503] } });
    for (const status of [503, 500, 500, 503, 200]) {
      statuses[0] = status;
      expect(await reached(4)).toBe(2);
    }
  });

  it.each([
    [1, 3],
    [50, 2],
    [100, 1],
  ])(
    'ejects at most %i percent, which keeps %i of four servers of which three are broken',
    async (maxPercent, kept) => {
      const { reached, upstream } = await start([500, 500, 500, 200], { outliers: { ...outliers, maxPercent } });
      await reached(30);
      expect(upstream.selector?.usable).toHaveLength(kept);
    },
  );

  it('moves waiting GETs off a hanging server, but no POST, and later risks one request', async () => {
    const { send, clock, origins, upstream } = await start([0, 200], { outliers, timeout: 1000 });
    const sent = Array.from({ length: 20 }, (_, i) => send({ method: i === 18 ? 'POST' : 'GET' }));
    await origins[0]?.waitForRequests(10);
    await Promise.all(sent.filter((_, i) => i % 2 === 1).map((each) => each.finished()));
    clock.advance(1000);
    await Promise.all(sent.map((each) => each.finished()));
    expect(sent.flatMap(({ status }, i) => (status === 200 ? [] : [i]))).toEqual([0, 2, 4, 18]);
    clock.advance(30_000);
    const later = Array.from({ length: 10 }, () => send());
    expect(upstream.selector?.usable.map((target) => upstream.selector?.activeAt(target))).toEqual([1, 9]);
    for (const { call } of later) call?.cancel(new ProxyError('ClientAbort', ''));
  });

  it('does not blame servers for clients that leave or stall their upload', async () => {
    const { send, clock, origins, upstream } = await start([0, 0], {
      outliers: { ...outliers, failures: 1 },
      timeout: 1000,
    });
    const stalled = send({ method: 'POST', body: new PushBody(10) });
    await origins[0]?.waitForConnections(1);
    await origins[0]?.connections[0]?.until(({ received }) => received !== '');
    send().call?.cancel(new ProxyError('ClientAbort', ''));
    clock.advance(2000);
    expect(stalled.failure?.code).toBe('UpstreamTimeout');
    expect(upstream.selector?.usable).toHaveLength(2);
  });
});

it('sends nothing more to a busy server with `leastRequest`', async () => {
  const statuses = [0, 200, 200];
  const { send, reached, origins } = await start(statuses, { selection: { policy: 'leastRequest', key: [] } });
  const held = send();
  await origins[0]?.waitForRequests(1);
  statuses[0] = 200;
  expect(await reached(9)).toBe(0);
  held.call?.cancel(new ProxyError('ClientAbort', ''));
  expect(await reached(9)).toBe(3);
});

it('raises the share of a new endpoint during its slow start', () => {
  using upstreams = new TestUpstreams();
  let draws = 0;
  const content = upstreamContentOf({ content: { endpoints: 'e', slowStart: 10_000 } });
  const upstream = upstreams.create(content, { random: () => (draws++ % 10) / 10 });
  const pods = (...ports: number[]): EndpointsContent => ({
    scheme: 'http',
    addresses: ports.map((port) => ({ ip: '127.0.0.1', port, ready: true, terminating: false })),
  });
  const share = (): number =>
    Array.from({ length: 1000 }, () => upstream.selector?.pick(makeRequest())).filter(
      (target) => target?.id === '127.0.0.1:2',
    ).length / 1000;
  upstream.setEndpoints(pods(1));
  expect(share()).toBe(0);
  upstream.setEndpoints(pods(1, 2));
  for (const weight of [0.1, 0.5, 1]) {
    expect(share()).toBeCloseTo(weight / (1 + weight), 2);
    upstreams.clock.advance(5000);
  }
});

it('selects among the addresses of a name that is the only server', () => {
  using upstreams = new TestUpstreams();
  const content: Partial<UpstreamContent> = {
    selection: { policy: 'consistentHash', key: [{ source: 'uri', name: '' }] },
  };
  const upstream = upstreams.create(upstreamContentOf({ servers: [{ host: 'app.test' }], content }));
  const chosen = (...addresses: string[]) => {
    upstream.setResolved({ 'app.test': addresses });
    return Array.from({ length: 20 }, (_, i) =>
      upstream.selector
        ?.pick(makeRequest({ target: `/${i}` }))
        ?.pools.map(({ endpoint }) => endpoint)
        .join(),
    );
  };
  const first = chosen('127.0.0.1', '127.0.0.2');
  expect(new Set(first)).toEqual(new Set(['127.0.0.1:80', '127.0.0.2:80']));
  expect(chosen('127.0.0.2', '127.0.0.1')).toEqual(first);
});
