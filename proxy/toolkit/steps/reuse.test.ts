import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { testContext, testRequest } from '#test/support/harness/pipeline-deps.ts';
import { failedCall } from './call.ts';
import { ReusedResponse } from './reuse.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const clock = {
  now: () => performance.now(),
  timer(ms: number, fn: () => void) {
    const timer = setTimeout(fn, ms);
    return () => clearTimeout(timer);
  },
};

function keeping(text: string): ReusedResponse {
  const reused = new ReusedResponse(60_000, clock, []);
  const response = { status: 200, reason: '', headers: new HeaderList(), body: new BufferBody(Buffer.from(text)) };
  reused.join(
    testContext(testRequest()),
    (_, done) => {
      done({ result: '', response, error: null });
      return () => {};
    },
    () => {},
  );
  return reused;
}

it.each([
  ['{"expires_in": 10}', 9000],
  ['{"expires_in": "10"}', 9000],
  ['{"expires_in": 3600}', 60_000],
  ['a token', 60_000],
])('keeps %s for %i ms', (text, ms) => {
  const reused = keeping(text);
  vi.advanceTimersByTime(ms - 1);
  expect(reused.take()?.status).toBe(200);
  vi.advanceTimersByTime(1);
  expect(reused.take()).toBeNull();
});

it('forgets the response after the machine has slept', () => {
  const reused = keeping('a token');
  vi.setSystemTime(Date.now() + 60_000);
  expect(reused.take()).toBeNull();
});

it('ends a call that hangs, so that a later request can try again', () => {
  const reused = new ReusedResponse(60_000, clock, []);
  const statuses: number[] = [];
  for (let round = 0; round < 2; round++) {
    reused.join(
      testContext(testRequest()),
      (_, done) => (cause) => done(failedCall('timeout', cause)),
      ({ response }) => statuses.push(response.status),
    );
    vi.advanceTimersByTime(30_000);
  }
  expect(statuses).toEqual([504, 504]);
});
