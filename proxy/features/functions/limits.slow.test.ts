// Isolated: the runner's memory bound and these tests measure the whole process.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestRunner, usualScale, type TestRunner } from '#test/support/gateway/runner.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

allowLoggedError('ended a worker of the function');

const code = `const worker = crypto.randomUUID();
const kept = [];
let running = 0;
export default async (request) => {
  const { pathname } = new URL(request.url);
  if (pathname === '/loop') { console.log('looping'); for (;;); }
  if (pathname === '/optimised') for (;;) new Array(1000).fill(0.5);
  if (pathname === '/promises') for (;;) await null;
  if (pathname === '/never') await new Promise(() => {});
  if (pathname === '/heap') for (;;) kept.push(new Array(1000).fill(0.5));
  if (pathname === '/array') for (;;) kept.push(1.5);
  if (pathname === '/garbage') for (let i = 0; i < 200; i++) kept[i % 20] = new Array(130_000).fill(0.5);
  if (pathname === '/buffers') { for (let i = 0; i < 16; i++) kept.push(Buffer.alloc(10_000_000, 1)); for (;;); }
  if (pathname === '/exit') process.exit(3);
  if (pathname === '/slow') {
    const beside = running++;
    await new Promise((resolve) => setTimeout(resolve, 300));
    running--;
    return Response.json({ worker, beside });
  }
  return new Response(worker);
};`;
const memory = 32 * 1024 * 1024;

let runner: TestRunner;
beforeAll(async () => {
  runner = await startTestRunner();
  await runner.put('other', code);
});
afterAll(() => runner[Symbol.asyncDispose]());

async function failure(name: string, path: string): Promise<string> {
  const response = await runner.call(name, path);
  return `${response.status} ${response.headers.get('easegress-function-error')}`;
}

async function cpuMsOfAPause(): Promise<number> {
  const before = process.cpuUsage();
  await new Promise((resolve) => setTimeout(resolve, 200));
  return process.cpuUsage(before).user / 1000;
}

describe('the time limit', () => {
  it('answers 504 for a function that never responds, and keeps its worker', async () => {
    await runner.put('never', code, { timeout: 1000 });
    const worker = await runner.text('never');
    expect(await failure('never', '/never')).toBe('504 Timeout');
    expect(await runner.text('never')).toBe(worker);
  });

  it.each(['/optimised', '/promises'])(
    'terminates the worker of the endless loop %s, while other workers respond',
    async (path) => {
      const name = path.slice(1);
      await runner.put(name, code, { timeout: 1000 });
      const other = await runner.text('other');
      const looping = failure(name, path);
      expect(await runner.text('other')).toBe(other);
      expect(await looping).toBe('504 Timeout');
      await expect.poll(() => runner.metric('workers_ended_total', name)).toBe(1);
      await expect.poll(async () => (await runner.call(name)).status).toBe(200);
      // The worker's thread has stopped, so the process uses almost no CPU.
      await expect.poll(cpuMsOfAPause).toBeLessThan(10);
    },
  );

  it('passes the calls queued behind a loop to another worker', async () => {
    await runner.put('behind', code, { timeout: 3000 });
    const first = await runner.text('behind');
    const looping = failure('behind', '/loop');
    await expect
      .poll(() => runner.logs)
      .toContainEqual(expect.objectContaining({ revision: 'behind', text: 'looping' }));
    const next = await runner.call('behind', '/', { method: 'POST', body: 'a'.repeat(100_000) });
    expect([next.status, next.headers.get('easegress-cold-start')]).toEqual([200, 'true']);
    expect(await next.text()).not.toBe(first);
    expect(await looping).toBe('504 Timeout');
  });
});

describe('a worker that ends', () => {
  it.each([
    ['/heap', '500 OutOfMemory'],
    ['/array', '500 OutOfMemory'],
    ['/buffers', '500 OutOfMemory'],
    ['/exit', '502 WorkerEnded'],
  ])('ends by %s, answers %s and is replaced, without affecting other workers', async (path, expected) => {
    await runner.put('greedy', code, { memory });
    const other = await runner.text('other');
    expect(await failure('greedy', path)).toBe(expected);
    expect((await runner.call('greedy')).status).toBe(200);
    expect(await runner.text('other')).toBe(other);
  });
});

describe('workers', () => {
  it('are not terminated because of uncollected garbage', async () => {
    await runner.put('wasteful', code, { memory });
    expect((await runner.call('wasteful', '/garbage')).status).toBe(200);
  });

  it('take `concurrency` calls each, and number at most `scale.max`', async () => {
    await runner.put('scaled', code, { concurrency: 1, scale: { ...usualScale, max: 3 } });
    const texts = await Promise.all(Array.from({ length: 6 }, () => runner.text('scaled', '/slow')));
    expect(texts.map((text) => (JSON.parse(text) as { beside: number }).beside)).toEqual([0, 0, 0, 0, 0, 0]);
    expect(await runner.metric('workers_started_total', 'scaled')).toBe(3);
  });

  it('end when idle, down to `scale.min`, and one start serves a burst', async () => {
    await runner.put('scaled', code, { scale: { ...usualScale, min: 1, idleTimeout: 100 } });
    await expect.poll(() => runner.metric('workers', 'scaled')).toBe(1);
    await runner.put('scaled', code, { scale: { ...usualScale, target: 50, idleTimeout: 500 } });
    await expect.poll(() => runner.metric('workers', 'scaled')).toBe(0);
    const responses = await Promise.all(Array.from({ length: 50 }, () => runner.call('scaled')));
    expect(responses.filter(({ status }) => status === 200)).toHaveLength(50);
    expect(await runner.metric('workers_started_total', 'scaled')).toBe(4);
  });

  it('are evicted from idle functions at `--max-workers`', async () => {
    await using small = await startTestRunner('--max-workers=1');
    for (const name of ['a', 'b']) await small.put(name, code);
    expect((await small.call('a')).status).toBe(200);
    expect([await small.metric('workers', 'a'), await small.metric('workers', 'b')]).toEqual([1, 0]);
  });
});

it('finishes running calls when it shuts down', async () => {
  await using ending = await startTestRunner();
  await ending.put('a', code);
  const running = ending.call('a', '/slow');
  await ending.drain(200, 20_000);
  expect((await running).status).toBe(200);
});
