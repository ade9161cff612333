import { describe, expect, it } from 'vitest';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { type RawOrigin, answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, makeRequest } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { createClientAffinity } from './client-affinity.ts';
import type { RelayedClient, Upstream } from '../upstream.ts';

interface Pod {
  readonly id: string;
  readonly weight: number;
}

const request = makeRequest();
const pods = Array.from({ length: 10 }, (_, n): Pod => ({ id: `10.1.0.${n + 1}:8080`, weight: 1 }));
const addresses = Array.from({ length: 5_000 }, (_, n) => `192.168.${n >> 8}.${n & 255}`);
const clientAt = (address: string): RelayedClient => ({ address, port: 0, localAddress: '', localPort: 0 });

function chosen(targets: readonly Pod[], passed: ReadonlySet<Pod> = new Set()): (Pod | null)[] {
  const balancer = createClientAffinity(targets);
  return addresses.map((address) => balancer.pick(request, { client: clientAt(address), passed }));
}

describe('the target of a client address', () => {
  const before = chosen(pods);

  it('is the same in every thread and proxy, whatever the order of endpoints', () => {
    expect(chosen(pods.toReversed())).toEqual(before);
  });

  it('is spread over all targets in nearly equal shares', () => {
    const counts = pods.map((pod) => before.filter((each) => each === pod).length);
    expect(Math.min(...counts)).toBeGreaterThan(400);
    expect(Math.max(...counts)).toBeLessThan(600);
  });

  it('stays the same when another target is removed, and a new target gets only its share of clients', () => {
    const [gone, ...rest] = pods;
    const after = chosen(rest);
    expect(after.filter((pod, n) => pod !== before[n] && before[n] !== gone)).toEqual([]);
    expect(new Set(after.filter((_, n) => before[n] === gone)).size).toBe(rest.length);
  });

  it('falls back to the next best target if it is unusable, and to none if all are', () => {
    const [silent] = pods;
    expect(chosen(pods, new Set([silent as Pod]))).toEqual(chosen(pods.slice(1)));
    expect(new Set(chosen(pods, new Set(pods)))).toEqual(new Set([null]));
    expect(createClientAffinity([]).pick(request)).toBeNull();
  });
});

const named = (name: string): Promise<RawOrigin> =>
  startRawOrigin((connection) => connection.onRequest(() => connection.send(answer(name))));

function endpoints(origins: readonly { readonly port: number }[]): EndpointsContent {
  const at = origins.map(({ port }) => ({ ip: '127.0.0.1', port, ready: true, terminating: false }));
  return { scheme: 'http', affinity: 'client', addresses: at };
}

async function askFrom(upstream: Upstream, address: string): Promise<string> {
  const received = Object.assign(new Answer(), { client: clientAt(address) });
  upstream.send(makeRequest(), received);
  return (await received.finished()).text;
}

describe('an upstream whose Service has session affinity', () => {
  it('sends each client to one endpoint, and to another only while that endpoint refuses connections', async () => {
    await using a = await named('a');
    await using b = await named('b');
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ content: { endpoints: 'e' } }));
    upstream.setEndpoints(endpoints([a, b]));
    const clients = addresses.slice(0, 20);
    const first: string[] = [];
    for (const client of clients) first.push(await askFrom(upstream, client));
    expect(new Set(first)).toEqual(new Set(['a', 'b']));
    for (const [n, client] of clients.entries()) expect(await askFrom(upstream, client)).toBe(first[n]);
    await a.close();
    for (const client of clients) expect(await askFrom(upstream, client)).toBe('b');
  });

  it('uses the balancer of the pool if the pool also has servers', async () => {
    await using a = await named('a');
    await using b = await named('b');
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ servers: [{ port: a.port }], content: { endpoints: 'e' } }));
    upstream.setEndpoints(endpoints([b]));
    const got = [await askFrom(upstream, '10.0.0.1'), await askFrom(upstream, '10.0.0.1')];
    expect(got).toEqual(['a', 'b']);
  });
});
