import { describe, expect, it } from 'vitest';
import { repeatable } from '#proxy/protocols/exchange/repeatable-body.ts';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, ask, makeRequest, textBody } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { RetryBudget } from './retry-budget.ts';
import { type RetryPolicy, waitBefore } from './retry.ts';

const policy: RetryPolicy = { attempts: 3, wait: 0, growth: 1, jitter: 0, codes: [] };
const failure = answer('no', 'HTTP/1.1 503 Busy');

/** An origin that gives these responses in order and then repeats the last one. Null resets the connection. */
function answering(...answers: (string | null)[]): Promise<RawOrigin> {
  let at = 0;
  return startRawOrigin((connection) =>
    connection.onRequest(() => {
      const text = answers[Math.min(at++, answers.length - 1)] ?? null;
      if (text === null) connection.reset();
      else connection.send(text);
    }),
  );
}

async function outcome(origin: RawOrigin, method = 'GET', change: Partial<RetryPolicy> = {}, body = '') {
  using upstreams = new TestUpstreams();
  const retry = { ...policy, ...change };
  const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { retry } }));
  const sent = new Answer();
  const request = makeRequest({ method, body: body === '' ? null : repeatable(textBody(body)) });
  sent.call = upstream.send(request, sent);
  // Back-offs of 0 ms only run when the clock is advanced.
  while (!sent.over) {
    await new Promise((resolve) => setImmediate(resolve));
    upstreams.clock.advance(0);
  }
  return [sent.failure?.code ?? sent.status, sent.text, origin.requests.length];
}

describe('a request with a Retry policy', () => {
  it('is retried on the existing connection until a response is not a failure', async () => {
    await using origin = await answering(failure, failure, answer('yes'));
    expect(await outcome(origin)).toEqual([200, 'yes', 3]);
    expect(origin.connections.length).toBe(1);
  });

  it('ends with the last response when all attempts are used', async () => {
    await using origin = await answering(failure);
    expect(await outcome(origin)).toEqual([503, 'no', 3]);
  });

  it('treats only the codes of the pool as failures', async () => {
    await using missing = await answering(answer('no', 'HTTP/1.1 404 Not Found'), answer('yes'));
    expect(await outcome(missing, 'GET', { codes: [404] })).toEqual([200, 'yes', 2]);
    await using busy = await answering(failure, answer('yes'));
    expect(await outcome(busy, 'GET', { codes: [404] })).toEqual([503, 'no', 1]);
  });

  it('is not retried once sent if its method is not idempotent, unless the policy allows it', async () => {
    await using once = await answering(failure, answer('yes'));
    expect(await outcome(once, 'POST', {}, 'body')).toEqual([503, 'no', 1]);
    await using again = await answering(failure, null, answer('yes'));
    expect(await outcome(again, 'POST', { anyMethod: true }, 'body')).toEqual([200, 'yes', 3]);
    expect(again.requests.map((request) => request.slice(-4))).toEqual(['body', 'body', 'body']);
  });

  it('is not retried when its body is too long to buffer', async () => {
    await using origin = await answering(failure, answer('yes'));
    expect(await outcome(origin, 'PUT', {}, 'x'.repeat(100_000))).toEqual([503, 'no', 1]);
  });

  it('goes to a different server from the one that failed', async () => {
    await using bad = await answering(failure);
    await using good = await answering(answer('yes'));
    using upstreams = new TestUpstreams();
    const servers = [{ port: bad.port }, { port: good.port }];
    const content = { retry: policy, balancer: 'random' as const };
    // The balancer would choose the first server each time.
    const upstream = upstreams.create(upstreamContentOf({ servers, content }), { random: () => 0 });
    const asked = ask(upstream);
    await bad.waitForRequests(1);
    while (good.requests.length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      upstreams.clock.advance(0);
    }
    expect((await asked).text).toBe('yes');
    expect(bad.requests.length).toBe(1);
  });

  it('is not retried when its client has left during the back-off', async () => {
    await using origin = await answering(failure);
    using upstreams = new TestUpstreams();
    const retry = { ...policy, wait: 100 };
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port, content: { retry } }));
    const { promise, resolve } = Promise.withResolvers<number>();
    const sent = Object.assign(new Answer(), { repeated: ({ wait }: { wait: number }) => resolve(wait) });
    const call = upstream.send(makeRequest(), sent);
    expect(await promise).toBe(100);
    call.cancel(new (await import('#proxy/protocols/exchange/error.ts')).ProxyError('ClientAbort', 'gone'));
    upstreams.clock.advance(1000);
    await new Promise((done) => setImmediate(done));
    expect([origin.requests.length, sent.over]).toEqual([1, false]);
  });
});

describe('the back-off', () => {
  it('stays the same, or grows by half each time up to a minute', () => {
    const fixed = { ...policy, wait: 500 };
    const growing = { ...fixed, growth: 1.5 };
    expect([1, 2, 3].map((attempt) => waitBefore(fixed, attempt, 0.5))).toEqual([500, 500, 500]);
    expect([1, 2, 3, 1000].map((attempt) => waitBefore(growing, attempt, 0.5))).toEqual([500, 750, 1125, 60_000]);
  });

  it('varies by at most the stated fraction', () => {
    const shaky = { ...policy, wait: 1000, jitter: 0.2 };
    expect([0, 0.5, 1].map((random) => waitBefore(shaky, 1, random))).toEqual([800, 1000, 1200]);
  });
});

describe('the budget', () => {
  it.each([
    [1000, 1000],
    [0, 100],
  ])('allows, after 5,000 requests of which %i still wait for a hanging server, %i retries', (waiting, retries) => {
    const budget = new RetryBudget();
    for (let i = 0; i < 5000; i++) budget.request(Math.floor((i * waiting) / 5000));
    expect(Array.from({ length: 1000 }, () => budget.take(0)).filter(Boolean)).toHaveLength(retries);
  });

  it('allows retries for all requests at low traffic, and for half of them at high traffic', () => {
    const budget = new RetryBudget();
    const repeated = (requests: number, apart: number, from: number): number => {
      let count = 0;
      for (let i = 0; i < requests; i++) {
        budget.request(0);
        for (let again = 0; again < 2; again++) if (budget.take(from + i * apart)) count++;
      }
      return count;
    };
    expect(repeated(10, 2000, 1000)).toBe(20);
    const many = repeated(1000, 0, 30_000);
    expect(many).toBeGreaterThanOrEqual(500);
    expect(many).toBeLessThanOrEqual(510);
  });
});
