import { describe, expect, it } from 'vitest';
import type { FailuresAnswer, SampleAnswer } from '#proxy/common/contract/reports/seen-requests.ts';
import { maxAnswerBytes } from '#proxy/common/contract/messages.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { answerAboutRequests } from './questions.ts';
import { maxWatches, RequestKeeper } from './request-keeper.ts';

/** A proxy with two threads. Its clock advances by `step` on every read. */
function startProxy(step = 0) {
  const clock = { now: 0 };
  const keepers = [0, 1].map(() => new RequestKeeper(() => (clock.now += step)));
  const answers = new Map<string, (input: unknown) => unknown>();
  const counters = new Map<string, () => number | Iterable<Sample>>();
  const ask = <T>(question: string, input: unknown): Promise<T[]> =>
    Promise.resolve(keepers.map((keeper) => keeper.answers[question as 'sample'](input as never) as T));
  answerAboutRequests(
    { fleet: { answersTo: (question, give) => void answers.set(question, give) }, threads: { ask } },
    { counter: ({ name }, read) => void counters.set(name, read) },
  );
  const answer = (question: string, input: unknown): unknown => answers.get(question)?.(input);
  return {
    clock,
    serve(count: number, record: RequestRecord): void {
      for (let i = 0; i < count; i++) keepers[i % 2]?.done(record);
    },
    failures: async (kind: string | null = null) => ((await answer('failures', { kind })) as FailuresAnswer).requests,
    sample: async (filter = '', units: string[] | null = null) =>
      (await answer('sample', { filter, units })) as SampleAnswer,
    counter: (name: string) => counters.get(`easegress_proxy_sample_${name}_total`)?.(),
  };
}

describe('the last failures', () => {
  it('are the last 100 of all threads, in order although the wall clock jumps back', async () => {
    const proxy = startProxy();
    for (let i = 0; i < 150; i++) {
      proxy.clock.now += 20;
      proxy.serve(2, requestTo('shop', { status: 500, time: -i, target: `/${i}` }));
    }
    proxy.serve(2, requestTo('shop'));
    const requests = await proxy.failures();
    expect([requests.length, requests[0]?.target, requests.at(-1)?.target]).toEqual([100, '/149', '/100']);
    expect(new Set(requests.map(({ id }) => id)).size).toBe(100);
  });

  it('keep an error during a flood of refusals, or of errors of another route', async () => {
    const proxy = startProxy(10);
    proxy.serve(1, requestTo('quiet', { status: 502 }));
    proxy.serve(1000, requestTo('quiet', { status: 404, error: 'NoRoute' }));
    proxy.serve(1000, requestTo('noisy', { status: 500 }));
    expect(await proxy.failures()).toContainEqual(expect.objectContaining({ status: 502 }));
    expect(await proxy.failures('error')).toHaveLength(101);
  });

  it('record 100 a second per thread during a flood, plus the first failure on another path', async () => {
    const proxy = startProxy();
    proxy.serve(200, requestTo('shop', { status: 500 }));
    proxy.serve(200, requestTo('shop', { status: 501 }));
    proxy.serve(1, requestTo('shop', { status: 502, pathIndex: 1 }));
    expect(new Set((await proxy.failures()).map(({ status }) => status))).toEqual(new Set([500, 502]));
  });

  it('fit into a response, whatever clients send', async () => {
    const proxy = startProxy();
    const text = '\u0001'.repeat(5000);
    const requestHeaders = HeaderList.of(['Accept', text], ['Origin', text], ['User-Agent', text]);
    for (let i = 0; i < 400; i++) proxy.serve(2, requestTo(`s${i}`, { status: 500, target: text, requestHeaders }));
    const requests = await proxy.failures();
    expect(requests.length).toBeGreaterThan(10);
    expect(Buffer.byteLength(JSON.stringify(requests))).toBeLessThan(maxAnswerBytes);
  });
});

describe('a live sample', () => {
  it('keeps 20 requests a second per thread if all match, and counts the others', async () => {
    const proxy = startProxy();
    await proxy.sample();
    proxy.serve(1000, requestTo('shop'));
    const first = await proxy.sample();
    expect([first.requests.length, first.matched, first.dropped]).toEqual([40, 1000, 960]);
    proxy.clock.now += 1000;
    proxy.serve(1000, requestTo('shop'));
    expect((await proxy.sample()).requests).toHaveLength(50);
    expect(proxy.counter('omitted')).toContainEqual([{ reason: 'rate' }, 1920]);
  });

  it('stops comparing for the rest of a second in which it has used its CPU time', async () => {
    const proxy = startProxy(1);
    await proxy.sample('status == 500');
    proxy.serve(200, requestTo('shop'));
    expect(await proxy.sample('status == 500')).toMatchObject({ seen: 200, skipped: 100 });
    proxy.clock.now += 1000;
    proxy.serve(1, requestTo('shop', { status: 500 }));
    expect(await proxy.sample('status == 500')).toMatchObject({ matched: 1 });
    expect(proxy.counter('omitted')).toContainEqual([{ reason: 'cpu' }, 100]);
  });

  it('neither shows nor counts requests outside its scope', async () => {
    const proxy = startProxy();
    const units = [requestTo('a').owner, requestTo('b').rule];
    await proxy.sample('', units);
    for (const name of ['a', 'b', 'c']) proxy.serve(1, requestTo(name));
    expect(await proxy.sample('', units)).toMatchObject({
      seen: 2,
      requests: [{ host: 'b.example' }, { host: 'a.example' }],
    });
  });

  it('ends ten seconds after the last poll', async () => {
    const proxy = startProxy();
    await proxy.sample();
    proxy.serve(2, requestTo('shop'));
    proxy.clock.now += 10_001;
    expect(await proxy.sample()).toMatchObject({ seen: 0, requests: [] });
  });

  it('is refused while too many other samples are watched, not counting abandoned samples', async () => {
    const proxy = startProxy();
    for (let i = 0; i < maxWatches; i++) await proxy.sample(`status == ${i}`);
    await expect(proxy.sample()).rejects.toThrow('32 other filters are in use');
    expect(await proxy.sample('status == 0')).toMatchObject({ seen: 0 });
    expect(proxy.counter('refused')).toBe(1);
    proxy.clock.now += 5000;
    expect(await proxy.sample()).toMatchObject({ seen: 0 });
  });
});
