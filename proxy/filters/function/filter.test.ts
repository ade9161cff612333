import { describe, expect, it } from 'vitest';
import { demandOf } from '#proxy/common/contract/reports/fleet-topics.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { FunctionBench, statusOf, withHeaders, type BenchSpec } from '#test/support/harness/function-bench.ts';
import { nodesOf } from '#test/support/harness/pipeline-deps.ts';
import { PushBody, textBody } from '#test/support/harness/upstream-call.ts';

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const oneAtATime = { revisions: [{ name: 'hello-1', percent: 100, concurrency: 1 }] };

async function warm(spec: BenchSpec, threads = 1): Promise<FunctionBench> {
  const bench = new FunctionBench(spec, threads);
  for (const { name } of spec.revisions ?? [{ name: 'hello-1' }]) await bench.scale(name, 'a');
  return bench;
}

describe('a warm function', () => {
  it('is called at once, without a timer or shared memory', async () => {
    const bench = await warm({});
    const [timers, blocks] = [bench.deps.clock.pending, bench.deps.blocks.size];
    const ctx = bench.send();
    expect([bench.deps.clock.pending, bench.deps.blocks.size]).toEqual([timers, blocks]);
    bench.open[0]?.answer(201);
    expect([statusOf(ctx), nodesOf(ctx), bench.statuses]).toEqual([201, ['call()'], [201]]);
  });

  it('is not refused for lack of memory once the workflow of its request has begun', async () => {
    const bench = await warm({});
    const ctx = bench.send();
    expect(bench.open[0]?.callbacks.isNeverShed).toBe(false);
    Object.assign(ctx.shared, { workflow: { isBegun: true } });
    expect(bench.open[0]?.callbacks.isNeverShed).toBe(true);
  });

  it('answers 503 with Retry-After while it is stopped', async () => {
    const bench = await warm({ stopped: true });
    const ctx = bench.send();
    expect([statusOf(ctx), ctx.answer?.headers.get('retry-after'), bench.calls]).toEqual([503, '30', []]);
    expect(nodesOf(ctx)).toEqual(['call(shortCircuited)']);
  });

  it('answers 503 at once for the share and the tag of a lost revision', async () => {
    const bench = await warm({
      revisions: [
        { name: 'a', percent: 50 },
        { name: 'b', percent: 50, tags: ['old'], lost: true },
      ],
    });
    const tagged = bench.send(withHeaders({ 'knative-serving-tag': 'old' }));
    expect([statusOf(tagged), tagged.failure?.message]).toEqual([503, expect.stringContaining('b does not exist')]);
    const refused = Array.from({ length: 1000 }, () => bench.send()).filter((ctx) => statusOf(ctx) === 503);
    expect(Math.abs(refused.length - 500)).toBeLessThan(100);
    expect(bench.calls.map(({ revision }) => revision)).toEqual(Array(1000 - refused.length).fill('a'));
  });

  it('splits requests by percent, and sends those with a tag to its revision', async () => {
    const revisions = [
      { name: 'a', percent: 90 },
      { name: 'b', percent: 10 },
      { name: 'c', percent: 0, tags: ['next'] },
    ];
    const bench = await warm({ revisions });
    times(5000, (i) => bench.send(i % 2 === 0 ? {} : withHeaders({ 'Knative-Serving-Tag': 'unknown' })));
    const share = (name: string): number => bench.calls.filter(({ revision }) => revision === name).length / 50;
    expect(Math.abs(share('b') - 10)).toBeLessThan(3);
    expect(share('c')).toBe(0);
    bench.send(withHeaders({ 'knative-serving-tag': 'next' }));
    expect(bench.calls.at(-1)?.revision).toBe('c');
  });

  it('times out during an upload that does not end', async () => {
    const bench = await warm({ timeout: '1s' });
    const ctx = bench.send({ method: 'POST', body: new PushBody() });
    await bench.wait(1000);
    expect([statusOf(ctx), bench.open]).toEqual([504, []]);
  });

  it('is cut off when a streamed response exceeds the timeout', async () => {
    const bench = await warm({ timeout: '1s' });
    const [ctx, body, errors] = [bench.send(), new PushBody(), [] as string[]];
    await bench.wait(400);
    bench.open[0]?.start(200, body);
    ctx.answer?.body?.start({ chunk() {}, end() {}, error: ({ message }) => errors.push(message) });
    await bench.wait(599);
    expect(errors).toEqual([]);
    await bench.wait(1);
    expect(errors).toEqual(['hello-1 did not finish within its `timeout` of 1s']);
    expect(body.cancelled).toBeInstanceOf(ProxyError);
  });

  it('streams past the timeout with `streamIdleTimeout`, unless the call is asynchronous', async () => {
    const bench = await warm({ timeout: '1s', streamIdleTimeout: '1m', async: { enabled: true, maxAttempts: 1 } });
    const bodies = [new PushBody(), new PushBody()];
    bench.send();
    bench.send(withHeaders({ Prefer: 'respond-async' }));
    await bench.wait(0);
    for (const [index, body] of bodies.entries()) bench.calls[index]?.start(200, body);
    await bench.wait(2000);
    expect(bodies.map(({ cancelled }) => cancelled instanceof ProxyError)).toEqual([false, true]);
  });
});

describe('a cold start', () => {
  it('holds as many requests as the queue has slots across all threads, until its timeout', async () => {
    const bench = new FunctionBench({ coldStart: { queue: 10, timeout: '2s' } }, 2);
    const sent = times(20, (i) => bench.send({}, i % 2));
    expect(sent.map(statusOf)).toEqual([...times(10, () => null), ...times(10, () => 503)]);
    expect(sent[19]?.answer?.headers.get('retry-after')).toBe('1');
    await bench.wait(1999);
    expect(sent.slice(0, 10).map(statusOf)).toEqual(times(10, () => null));
    await bench.wait(1);
    expect(sent.slice(0, 10).map(statusOf)).toEqual(times(10, () => 504));
    expect([bench.counted('queue_full'), bench.counted('no_instance')]).toEqual([10, 10]);
    expect([...(bench.threads[0]?.states() ?? [])].map(({ state }) => state)).toEqual(['overloaded', 'unavailable']);
    // One line for each thread and kind.
    expect(bench.warnings).toHaveLength(4);
    expect(statusOf(bench.send())).toBeNull();
  });

  it('releases all requests when the first instance is ready', async () => {
    const bench = new FunctionBench({}, 2);
    times(50, (i) => bench.send({}, i % 2));
    await bench.wait(500);
    await bench.scale('hello-1', 'a');
    expect(bench.open).toHaveLength(50);
    for (const call of bench.open) call.answer();
    expect([bench.counted('cold_starts'), bench.counted('cold_start_wait_seconds')]).toEqual([50, 25]);
  });

  it('frees the slot of a client that leaves', async () => {
    const bench = new FunctionBench({ coldStart: { queue: 1 } });
    bench.send().abort(new ProxyError('ClientAbort', 'gone'));
    expect(statusOf(bench.send())).toBeNull();
    await bench.scale('hello-1', 'a');
    expect(bench.calls).toHaveLength(1);
  });

  it('holds requests that an instance refuses, and retries them one at a time', async () => {
    const bench = await warm({});
    const sent = times(5, () => bench.send({ method: 'POST', body: textBody('order') }));
    for (const call of bench.open) call.fail('ConnectFailed');
    await bench.wait(0);
    await bench.wait(50);
    expect(bench.open).toHaveLength(1);
    bench.open[0]?.answer();
    await bench.wait(0);
    for (const call of bench.open) call.answer();
    expect(sent.map(statusOf)).toEqual(times(5, () => 200));
  });

  it('says why when an instance keeps refusing', async () => {
    const bench = await warm({ coldStart: { timeout: '200ms' } });
    const ctx = bench.send();
    for (let round = 0; round < 10; round++) {
      bench.open[0]?.fail('ConnectFailed');
      await bench.wait(25);
    }
    expect([statusOf(ctx), ctx.failure?.message]).toEqual([504, expect.stringContaining('(any: ConnectFailed)')]);
  });

  it('moves waiting requests to the revision of an update, with their deadlines', async () => {
    const bench = new FunctionBench({ revisions: [], coldStart: { timeout: '2s' } });
    const early = bench.send();
    await bench.wait(1000);
    const late = bench.send();
    bench.update({ revisions: [{ name: 'hello-2', percent: 100 }], coldStart: { timeout: '2s' } });
    await bench.wait(1000);
    await bench.scale('hello-2', 'a');
    bench.open[0]?.answer();
    expect([statusOf(early), statusOf(late), bench.calls.length]).toEqual([504, 200, 1]);
  });

  it.each([
    ['stopped', (bench: FunctionBench) => bench.update({ stopped: true })],
    ['removed', (bench: FunctionBench) => bench.remove()],
  ])('ends at once when the function is %s', async (word, change) => {
    const bench = new FunctionBench({});
    const ctx = bench.send();
    change(bench);
    await bench.wait(0);
    expect([statusOf(ctx), ctx.failure?.message]).toEqual([503, expect.stringContaining(word)]);
  });
});

describe('concurrency', () => {
  it('is enforced per instance across all threads, until the response has ended', async () => {
    const bench = new FunctionBench(oneAtATime, 2);
    times(6, (i) => bench.send({}, i % 2));
    await bench.scale('hello-1', 'a', 'b', 'c');
    await bench.wait(5);
    const busy = (): string[] => bench.open.map(({ endpoint }) => endpoint).toSorted();
    expect(busy()).toEqual(['a', 'b', 'c']);
    for (const call of bench.open) call.start(200, textBody('x'));
    await bench.wait(5);
    expect(bench.calls).toHaveLength(3);
    for (const call of bench.open) call.end();
    await bench.wait(5);
    expect([busy(), bench.calls.length]).toEqual([['a', 'b', 'c'], 6]);
  });

  it('serves the requests of all threads in order of arrival', async () => {
    const bench = await warm(oneAtATime, 2);
    for (const [index, thread] of [0, 0, 1, 0, 1, 1, 0].entries()) {
      bench.send({ target: `/${index}` }, thread);
      await bench.wait(10);
    }
    for (let round = 0; round < 7; round++) {
      bench.open[0]?.answer();
      await bench.wait(0);
    }
    expect(bench.calls.map(({ request }) => request.target)).toEqual(times(7, (i) => `/${i}`));
  });

  it('frees the slot of a call whose client leaves or whose connection breaks', async () => {
    const bench = await warm(oneAtATime);
    const [first] = times(3, () => bench.send());
    first?.abort(new ProxyError('ClientAbort', 'gone'));
    await bench.wait(0);
    bench.open[0]?.fail('UpstreamReset');
    await bench.wait(0);
    expect([bench.calls.length, bench.statuses]).toEqual([3, [0, 503]]);
  });
});

describe('retry', () => {
  const retry = { maxAttempts: 3, waitDuration: '100ms' };

  it('repeats what `failures` lists, and returns the last response', async () => {
    const bench = await warm({ retry });
    const ctx = bench.send({ method: 'POST', body: textBody('order') });
    bench.open[0]?.fail('UpstreamReset');
    await bench.wait(125);
    bench.open[0]?.answer(503);
    await bench.wait(199);
    expect(bench.calls).toHaveLength(2);
    await bench.wait(51);
    bench.open[0]?.answer(502);
    const other = bench.send();
    bench.open[0]?.answer(500);
    expect([statusOf(ctx), statusOf(other), bench.counted('retries')]).toEqual([502, 500, 2]);
  });

  it('does not repeat a request whose body was streamed', async () => {
    const bench = await warm({ retry });
    const ctx = bench.send({ method: 'POST', body: textBody('x'.repeat(70_000)) });
    bench.open[0]?.request.body?.start({ chunk() {}, end() {}, error() {} });
    bench.open[0]?.answer(503);
    expect(statusOf(ctx)).toBe(503);
  });

  it('stays within the timeout', async () => {
    const bench = await warm({ retry, timeout: '1s' });
    const ctx = bench.send();
    bench.open[0]?.answer(503);
    await bench.wait(1000);
    expect([statusOf(ctx), nodesOf(ctx), bench.open]).toEqual([504, ['call(timeout)'], []]);
  });
});

describe('a runner', () => {
  it('receives the revision from the pipeline, whatever the client sends', async () => {
    const bench = await warm({ runner: true });
    bench.send(withHeaders({ 'easegress-revision': 'bank/pay-1', 'Easegress-Revision': 'bank/pay-2' }));
    expect(bench.calls[0]?.headers.getAll('easegress-revision')).toEqual(['shop/hello-1']);
  });

  it('is retried for a revision that it does not have yet, and its error reasons are counted', async () => {
    const bench = await warm({ runner: true });
    const ctx = bench.send();
    bench.open[0]?.answer(503, '', { 'Easegress-Function-Error': 'UnknownRevision' });
    await bench.wait(50);
    bench.open[0]?.answer(500, '', { 'Easegress-Function-Error': 'Threw', 'Easegress-Cold-Start': '1' });
    expect([statusOf(ctx), ctx.answer?.headers.has('easegress-cold-start')]).toEqual([500, false]);
    expect([bench.counted('exception'), bench.counted('cold_starts')]).toEqual([1, 1]);
    expect(bench.warnings).toEqual(['function is failing: hello-1 threw an error; see the log of the runner']);
  });
});

describe('demand', () => {
  const last = (bench: FunctionBench) => demandOf(bench.reports.at(-1)?.values ?? {});

  it.each([1000, 0])('is reported at once when a request finds no instance (queue of %i)', async (queue) => {
    const bench = new FunctionBench({ coldStart: { queue } });
    bench.send();
    await bench.wait(0);
    expect(last(bench).revisions.get('shop/hello-1')).toMatchObject({ waiting: 1, load: 1 });
  });

  it('is averaged over a second, then reported as idle, and then omitted so that only the heartbeat remains', async () => {
    const bench = await warm({});
    times(4, () => bench.send());
    await bench.wait(500);
    for (const call of bench.open) call.answer();
    await bench.wait(500);
    expect(last(bench).revisions.get('shop/hello-1')).toEqual({ load: 2, waiting: 0, rps: 4, idleMs: 500 });
    await bench.wait(1000);
    expect(last(bench).revisions.get('shop/hello-1')).toEqual({ load: 0, waiting: 0, rps: 0, idleMs: 1500 });
    await bench.wait(10_000);
    expect(last(bench)).toEqual({ revisions: new Map(), isComplete: true });
    bench.remove();
    await bench.wait(1000);
    expect([bench.reports.at(-1)?.values, bench.deps.clock.pending]).toEqual([{}, 0]);
  });
});
