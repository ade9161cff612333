import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { sourceFor, startPushOperator, tokens } from '#test/support/gateway/push-operator.ts';
import { reconnectDelay, streamTimes } from './stream.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { listen } from '#test/support/ports.ts';

async function turn(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

describe('a proxy without its operator', () => {
  it.each([
    [0, 0.5, 50],
    [1, 1, 200],
    [3, 0.25, 200],
    [7, 1, 10_000],
    [1000, 1, 10_000],
    [1000, 0, 0],
  ])('waits after %i failures with the random number %d for %d ms', (failures, chance, ms) => {
    expect(reconnectDelay(failures, streamTimes, () => chance)).toBe(ms);
  });

  it('retries within a second if it has never reached an operator, however often it has failed', async () => {
    await using operator = await startPushOperator();
    let failures = 0;
    const readCa = (): Promise<string> =>
      ++failures < 12 ? Promise.reject(new Error('not yet')) : Promise.resolve(operator.ca);
    const times = { ...streamTimes, firstWait: 3_600_000, maxWait: 3_600_000, maxFirstWait: 1 };
    const sink = new FakeSink();
    await using source = sourceFor(operator, { readCa, times, random: () => 1 });
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    expect(source.status().attempts).toBe(12);
  });

  it('tries its operators in turn until one answers', async () => {
    await using operator = await startPushOperator();
    const closed = createServer();
    const port = await listen(closed);
    closed.close();
    await once(closed, 'close');
    const sink = new FakeSink();
    const addresses = [`127.0.0.1:${port}`, `127.0.0.1:${operator.port}`];
    // Without randomness, the addresses are tried in the listed order.
    await using source = sourceFor(operator, { addresses, random: () => 0 });
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    expect(source.status()).toMatchObject({ connected: true, operator: addresses[1], attempts: 2 });
  });

  it('reads its token again for every connection', async () => {
    await using operator = await startPushOperator();
    const sink = new FakeSink();
    const read = ['', 'not-the-right-token', `# comment\n${tokens.default} default\n`];
    let reads = 0;
    const readToken = (): Promise<string> => Promise.resolve(read[reads++] ?? '');
    await using source = sourceFor(operator, { readToken });
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    expect([reads, source.status().lastError]).toEqual([
      3,
      expect.stringMatching(/^operator answered 401: it does not know the token/),
    ]);
  });

  it('prefers a replica without trouble, and accepts one with trouble if there is no other', async () => {
    await using stale = await startPushOperator();
    await using current = await startPushOperator();
    stale.sessions.staleMs = () => 40_000;
    const addresses = [stale, current].map(({ port }) => `127.0.0.1:${port}`);
    await using source = sourceFor({ ...stale, ca: stale.ca + current.ca }, { addresses, random: () => 0 });
    await source.start(new FakeSink());
    await expect.poll(() => source.status()).toMatchObject({ inStep: true, operator: addresses[1], staleSeconds: 0 });
    current.sessions.staleMs = () => 40_000;
    current.sessions.end('stale');
    await expect.poll(() => source.status().staleSeconds).toBeGreaterThanOrEqual(40);
    for (const { sessions } of [stale, current]) {
      sessions.staleMs = () => 0;
      for (const session of sessions.opened()) session.sendHealth();
    }
    await expect.poll(() => source.status()).toMatchObject({ inStep: true, staleSeconds: 0 });
  });

  it('reports a token that stays refused, until one is accepted', async () => {
    allowLoggedError('keep refusing the token');
    await using operator = await startPushOperator();
    let token = 'not-the-right-token';
    const times = { firstWait: 1, maxWait: 5, refusal: 20 };
    await using source = sourceFor(operator, { readToken: () => Promise.resolve(token), times });
    await source.start(new FakeSink());
    await expect.poll(() => source.status().isTokenRefused).toBe(true);
    token = tokens.default;
    await expect
      .poll(() => source.status(), { timeout: 15_000 })
      .toMatchObject({ inStep: true, isTokenRefused: false });
  });

  it('does not wait for an operator that accepts the connection and stays silent', async () => {
    const mute = createServer((socket) => socket.on('error', () => {}));
    const port = await listen(mute);
    await using source = sourceFor(
      { port, ca: '' },
      { times: { ...streamTimes, firstWait: 1, maxWait: 1, connect: 30 } },
    );
    await source.start(new FakeSink());
    while (source.status().attempts < 2) await turn();
    expect(source.status().lastError).toBe('operator does not answer');
    await source[Symbol.asyncDispose]();
    mute.close();
  });

  it('stops at once on request, whatever it is waiting for', async () => {
    await using operator = await startPushOperator();
    const source = sourceFor(operator, {
      readToken: () => Promise.reject(new Error('no file')),
      times: streamTimes,
      random: () => 1,
    });
    await source.start(new FakeSink());
    while (source.status().lastError === '') await turn();
    expect(source.status().lastError).toMatch(/^CA or token cannot be read: no file; .* --token-file$/);
    await source[Symbol.asyncDispose]();
  });
});
