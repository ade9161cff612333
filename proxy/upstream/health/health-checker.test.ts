import { expect, it, onTestFinished, vi } from 'vitest';
import type { HealthContent, ProbeContent } from '#proxy/common/contract/units/balancing.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import { allowAll, clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { HealthChecker } from './health-checker.ts';

const plain: ProbeContent = {
  kind: 'http',
  target: '/',
  method: 'GET',
  headers: {},
  body: '',
  statuses: [[200, 399]],
  matchHeaders: [],
};

/** Checks a Service with one endpoint. */
async function start(change: Partial<HealthContent>, connectPolicy = allowAll) {
  let response = '';
  const origin = await startRawOrigin((connection) => connection.onRequest(() => connection.send(response)));
  const clock = new FakeClock();
  const checker = new HealthChecker({ now: clock.now, timer: clock.timer, random: () => 0, connectPolicy }, () => {});
  onTestFinished(() => {
    checker[Symbol.dispose]();
    return origin.close();
  });
  const content = {
    ...upstreamContentOf(),
    health: { interval: 1000, timeout: 3000, fails: 1, passes: 1, probes: [plain], ...change },
  };
  const setReady = (ready: boolean): void =>
    checker.update(
      content,
      { scheme: 'http', addresses: [{ ip: '127.0.0.1', port: origin.port, ready, terminating: false }] },
      {},
    );
  setReady(true);
  let checks = 0;
  /** Resolves with the verdict after the next check. */
  const check = async (text: string, afterMs = 1000): Promise<string> => {
    response = text;
    checks++;
    clock.advance(afterMs);
    await vi.waitUntil(() => checker.results.passed + checker.results.failed === checks, {
      timeout: 20_000,
      interval: 2,
    });
    return [...checker.unhealthy.values()][0] ?? 'healthy';
  };
  return { check, checker, clock, origin, setReady };
}

it('changes its verdict only after `fails` or `passes` checks in a row', async () => {
  const { check } = await start({ fails: 2, passes: 3 });
  let verdicts = '';
  for (const digit of '5255225222')
    verdicts += (await check(answer('', `HTTP/1.1 ${digit}00 X`))) === 'healthy' ? '+' : '-';
  expect(verdicts).toBe('+++------+');
});

it('checks an unhealthy server every 5 s for five minutes, and otherwise at its interval', async () => {
  const { check, clock } = await start({ interval: 60_000 });
  const failure = answer('', 'HTTP/1.1 500 X');
  /** A check that began too early would time out while the clock advances. */
  const checkAfterInterval = (text: string): Promise<string> => {
    clock.advance(59_999);
    return check(text, 1);
  };
  await check(failure, 0);
  expect(await check(answer(''), 5000)).toBe('healthy');
  expect(await checkAfterInterval(failure)).toContain('500');
  for (let i = 0; i < 60; i++) await check(failure, 5000);
  expect(await checkAfterInterval(answer(''))).toBe('healthy');
});

it.each([
  ['healthy', 'X-State: up', 'all fine'],
  ['header x-State does not match', 'X-State: upset', 'all fine'],
  ['the body does not match', 'X-State: up', `${' '.repeat(70_000)}fine`],
])('matches headers and the start of the body: %s', async (verdict, field, body) => {
  const matchHeaders = [{ name: 'x-State', value: 'up', regexp: false }];
  const { check } = await start({ probes: [{ ...plain, matchHeaders, matchBody: { value: 'f.ne', regexp: true } }] });
  expect(await check(answer(body, `HTTP/1.1 200 OK\r\n${field}`))).toBe(verdict);
});

it('gives up on a silent server, and forgets an endpoint that leaves', async () => {
  const { check, checker, clock, origin, setReady } = await start({});
  const verdict = check('');
  await origin.waitForRequests(1);
  clock.advance(3000);
  expect(await verdict).toBe('no response within 3000 ms');
  setReady(false);
  expect([checker.unhealthy.size, clock.pending]).toEqual([0, 0]);
});

it('obeys the connect policy', async () => {
  const { check, origin } = await start({}, clusterConnectPolicy([]));
  expect(await check(answer(''))).toContain('is a forbidden address');
  expect(origin.connections).toEqual([]);
});
