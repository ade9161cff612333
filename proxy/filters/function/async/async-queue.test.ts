import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Context } from '#proxy/pipeline/context.ts';
import { allowAll, clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { FunctionBench, statusOf, withHeaders, type BenchSpec } from '#test/support/harness/function-bench.ts';
import { textBody } from '#test/support/harness/upstream-call.ts';
import { listen } from '#test/support/ports.ts';

/** A receiver for results, and a function with one instance. */
async function setUp(async: BenchSpec['async'] = {}, threads = 1, policy = allowAll) {
  const results: { path: string; headers: IncomingHttpHeaders; body: string }[] = [];
  const statuses: number[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      results.push({ path: request.url ?? '', headers: request.headers, body });
      response.writeHead(statuses.shift() ?? 204, { Connection: 'close' }).end();
    });
  });
  await listen(server);
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const destinations = { onSuccess: { url: `${url}/success` }, onFailure: { url: `${url}/failure` } };
  const spec = { async: { enabled: true, callbackUrls: [`${url}/hooks`], ...destinations, ...async } };
  const bench = new FunctionBench(spec, threads, policy);
  await bench.scale('hello-1', 'a');
  const call = (headers: Record<string, string> = {}, body = 'order'): Context =>
    bench.send({ method: 'POST', body: textBody(body), ...withHeaders({ Prefer: 'respond-async', ...headers }) });
  const received = (count: number) =>
    vi.waitFor(() => expect(results).toHaveLength(count), { interval: 5, timeout: 10_000 });
  return { bench, spec, url, call, results, statuses, received };
}

const idOf = (ctx: Context): string => ctx.answer?.headers.get('x-call-id') ?? '';

it('removes other spellings of the headers that describe the call', async () => {
  const { bench, call } = await setUp();
  call({ X_Call_Id: 'other', X_Retry: '9', X_Retry_Max: '9', X_Own: 'kept' });
  await bench.wait(0);
  expect(bench.calls[0]?.headers.names.filter((name) => name.includes('_'))).toEqual(['X_Own']);
});

it('responds with 202, retries with growing delays, and posts the result to the callback and onSuccess', async () => {
  const { bench, url, call, results, received } = await setUp();
  const ctx = call({ 'X-Callback-Url': `${url}/hooks/1?key=a`, Prefer: 'Respond-Async, return=minimal' });
  expect([statusOf(ctx), idOf(ctx)]).toEqual([202, expect.stringMatching(/^[\da-f-]{36}$/)]);
  for (const pause of [1000, 2000]) {
    await bench.wait(0);
    bench.open[0]?.answer(500);
    await bench.wait(pause - 1);
    expect(bench.open).toEqual([]);
    await bench.wait(pause / 4 + 1);
  }
  bench.open[0]?.answer(200, '{"sum": 1}', { 'Content-Type': 'application/json', 'Set-Cookie': 'a=b' });
  const seen = ['x-retry', 'x-call-id', 'prefer', 'x-callback-url'].map((name) => bench.calls[2]?.headers.get(name));
  expect(seen).toEqual(['2', idOf(ctx), 'return=minimal', undefined]);
  await received(2);
  expect(results.map(({ path }) => path).toSorted()).toEqual(['/hooks/1?key=a', '/success']);
  expect(results[0]?.headers).not.toHaveProperty('set-cookie');
  expect(results[0]).toMatchObject({
    body: '{"sum": 1}',
    headers: {
      'content-type': 'application/json',
      'x-call-id': idOf(ctx),
      'x-function-status': '200',
      'x-function-name': 'hello',
      'x-function-attempts': '3',
      'x-duration-seconds': '0.000000',
    },
  });
});

it.each([
  [500, 2],
  [422, 1],
])('gives up on status %i after %i attempts, and reports it', async (status, attempts) => {
  const { bench, call, results, received } = await setUp({ maxAttempts: 2 });
  call();
  for (let round = 0; round < 3; round++) {
    await bench.wait(5000);
    bench.open[0]?.answer(status, 'no');
  }
  await received(1);
  expect(results).toMatchObject([{ path: '/failure', body: 'no', headers: { 'x-function-status': String(status) } }]);
  expect([bench.calls.length, bench.warnings]).toEqual([attempts, [expect.stringContaining(`status ${status}`)]]);
});

it('uses up no attempts without an instance, and calls onFailure once after maxAge', async () => {
  const { bench, call, results, received } = await setUp({ maxAge: '5m', maxAttempts: 1 });
  await bench.scale('hello-1');
  call();
  for (let round = 0; round < 29; round++) await bench.wait(10_000);
  expect(bench.counted('failed')).toBe(0);
  await bench.wait(10_000);
  await bench.scale('hello-1', 'a');
  await bench.wait(60_000);
  await received(1);
  expect(results).toMatchObject([{ path: '/failure', headers: { 'x-function-error': 'expired' } }]);
  expect([bench.calls, bench.counted('failed')]).toEqual([[], 1]);
});

it('limits running and unfinished calls, and keeps them across an update', async () => {
  const { bench, spec, call } = await setUp({ queue: 3, parallel: 2 });
  expect([call(), call(), call(), call()].map(statusOf)).toEqual([202, 202, 202, 503]);
  await bench.wait(0);
  expect(bench.open).toHaveLength(2);
  bench.update({ ...spec, revisions: [{ name: 'hello-2', percent: 100 }] });
  await bench.scale('hello-2', 'a');
  bench.open[0]?.answer(500);
  await bench.wait(0);
  expect(bench.open.map(({ revision }) => revision)).toEqual(['hello-1', 'hello-2']);
});

it.each([0, 1])('cancels a waiting and a running call with a DELETE on thread %i', async (thread) => {
  const { bench, call } = await setUp({ parallel: 1, queue: 2 }, 2);
  const [running, waiting] = [call(), call()];
  await bench.wait(0);
  for (const ctx of [waiting, running]) {
    expect(statusOf(bench.send({ method: 'DELETE', ...withHeaders({ 'X-Call-Id': idOf(ctx) }) }, thread))).toBe(202);
  }
  await bench.wait(10);
  expect([bench.calls.length, bench.open, bench.counted('cancelled')]).toEqual([1, [], 2]);
  expect([call(), call()].map(statusOf)).toEqual([202, 202]);
});

it('refuses callbacks that the function does not list, and long bodies', async () => {
  const { bench, url, call } = await setUp();
  const others = ['/', '/hooks-2', '/hooks/../admin', '/hooks/%2e%2e/admin', '/hooks/..%2Fadmin', '@a.test/hooks'];
  for (const callback of [
    ...others.map((rest) => url + rest),
    'http://127.0.0.1:1/hooks',
    'hooks',
    `blob:${url}/hooks`,
  ]) {
    expect(statusOf(call({ 'X-Callback-Url': callback })), callback).toBe(400);
  }
  expect(statusOf(call({}, 'x'.repeat(1024 * 1024 + 1)))).toBe(413);
  await bench.wait(0);
  expect(bench.calls).toEqual([]);
});

it('tries a receiver three times, and logs it without the path', async () => {
  const { bench, url, call, statuses, results } = await setUp();
  statuses.push(503, 503, 503);
  call();
  await bench.wait(0);
  bench.open[0]?.answer();
  await vi.waitFor(
    async () => {
      await bench.wait(5000);
      expect(bench.counted('callback_failed')).toBe(1);
    },
    { interval: 5, timeout: 10_000 },
  );
  expect([results.length, bench.warnings]).toEqual([3, [expect.stringContaining(`${url} did not take the result`)]]);
});

it('posts no result to an address that the connect policy forbids', async () => {
  const { bench, url, call, results } = await setUp({}, 1, clusterConnectPolicy());
  call({ 'X-Callback-Url': `${url}/hooks` });
  await bench.wait(0);
  bench.open[0]?.answer();
  for (let round = 0; round < 3; round++) await bench.wait(5000);
  expect([results, bench.counted('callback_failed')]).toEqual([[], 2]);
  expect(bench.warnings).toEqual([expect.stringContaining('127.0.0.1 is a forbidden address')]);
});

it('finishes paused calls before a shutdown', async () => {
  const { bench, call, results } = await setUp({ waitDuration: '5m' });
  call();
  await bench.wait(0);
  bench.open[0]?.answer(500);
  const flushed = bench.threads[0]?.flush(30_000);
  await bench.wait(0);
  bench.open[0]?.answer();
  expect([await flushed, results.map(({ path }) => path)]).toEqual([true, ['/success']]);
});

it('notifies onFailure of calls whose function is removed', async () => {
  const { bench, call, results, received } = await setUp({ parallel: 1 });
  await bench.scale('hello-1');
  call();
  call();
  await bench.wait(0);
  bench.remove();
  await received(2);
  expect(results.map(({ path }) => path)).toEqual(['/failure', '/failure']);
});

it('is off by default, so the request is handled normally', async () => {
  const { bench, call } = await setUp({ enabled: false });
  expect([statusOf(call()), bench.calls[0]?.headers.get('prefer')]).toEqual([null, 'respond-async']);
});
