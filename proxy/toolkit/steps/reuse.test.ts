import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { testContext, testRequest } from '#test/support/harness/pipeline-deps.ts';
import { failedCall, type OnOutcome } from './call.ts';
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

it('gives each request its own headers', () => {
  const reused = keeping('a token');
  reused.take()?.headers.set('Set-Cookie', 'user=ada');
  expect(reused.take()?.headers.has('set-cookie')).toBe(false);
});

/** `source.answer` is the next answer of the token endpoint; null = the endpoint hangs. Tokens are numbered by call. */
function tokenSource() {
  const reused = new ReusedResponse(2 * 3_600_000, clock, []);
  const source = { calls: 0, answer: {} as { status?: number; retryAfter?: string; text?: string } | null };
  const send = (_: unknown, done: OnOutcome) => {
    source.calls++;
    const { status = 200, retryAfter, text = `t${source.calls}` } = source.answer ?? {};
    const headers = retryAfter === undefined ? new HeaderList() : HeaderList.of(['Retry-After', retryAfter]);
    const response = { status, reason: '', headers, body: new BufferBody(Buffer.from(text)) };
    if (source.answer !== null) done({ result: status === 200 ? '' : 'failureCode', response, error: null });
    return (cause: ProxyError) => done(failedCall('timeout', cause));
  };
  /** Makes one request after `ms`, and returns its token or the status of its failure. Each later step gives its verdict. */
  const request = (ms: number, verdicts: readonly (readonly [step: object, isAccepted: boolean])[] = []): string => {
    vi.advanceTimersByTime(ms);
    let response = reused.take();
    if (response === null) reused.join(testContext(testRequest()), send, (outcome) => (response = outcome.response));
    if (response === null) vi.advanceTimersByTime(2000);
    for (const [step, isAccepted] of verdicts) reused.verdicts()(step, isAccepted);
    let token = String(response?.status);
    if (response?.status === 200) wholeResponse(response, (_, data) => (token = data.toString()));
    return token;
  };
  return { source, request };
}

describe('a response that a later step rejects', () => {
  const [crm, bank] = [{}, {}];

  it('is replaced by the next request, and kept for good once a fresh one is accepted', () => {
    const { request } = tokenSource();
    expect([request(0, [[crm, false]]), request(0, [[crm, true]]), request(3_600_000)]).toEqual(['t1', 't2', 't2']);
  });

  it.each([100, 1000, 15_000, 200_000])('causes at most 15 calls in an hour of requests that are %i ms apart', (ms) => {
    const { source, request } = tokenSource();
    for (let time = 0; time <= 3_600_000; time += ms)
      request(ms, [
        [bank, true],
        [crm, false],
      ]);
    expect(source.calls).toBeLessThanOrEqual(15);
    expect(source.calls).toBeGreaterThan(10);
  });

  it.each([100, 1000, 15_000])('causes few calls if one in ten clients gets 401, with requests %i ms apart', (ms) => {
    const { source, request } = tokenSource();
    for (let count = 1; count * ms <= 3_600_000; count++) request(ms, [[crm, count % 10 !== 0]]);
    expect(source.calls).toBeLessThanOrEqual(7);
  });

  it('is replaced at once if it has worked for long, and otherwise after 5 s of failures', () => {
    const { request } = tokenSource();
    request(0, [[crm, true]]);
    request(60_000, [[crm, false]]);
    const afterFirstFailure = request(0, [[crm, true]]);
    request(60_000, [[crm, false]]);
    const afterSecondFailure = request(5000, [[crm, false]]);
    expect({ afterFirstFailure, afterSecondFailure, afterFiveSeconds: request(0) }).toEqual({
      afterFirstFailure: 't2',
      afterSecondFailure: 't2',
      afterFiveSeconds: 't3',
    });
  });

  it('has the shortest pause again once the rejecting step has accepted a response', () => {
    const { source, request } = tokenSource();
    for (let second = 0; second < 3600; second++) request(1000, [[crm, false]]);
    request(600_000, [[crm, true]]);
    const before = source.calls;
    for (let second = 0; second < 12; second++) request(1000, [[crm, false]]);
    expect(source.calls - before).toBe(2);
  });

  it.each([{ status: 503 }, { text: '{"error":"temporarily_unavailable"}' }, null])(
    'still serves while its source answers %j',
    (answer) => {
      const { source, request } = tokenSource();
      request(0, [[crm, false]]);
      source.answer = answer;
      expect(new Set(Array.from({ length: 60 }, () => request(1000)))).toEqual(new Set(['t1']));
      source.answer = { text: 'fresh' };
      expect(request(600_000)).toBe('fresh');
    },
  );
});

it.each([
  ['30', 30_000],
  ['Thu, 01 Jan 2037 00:00:00 GMT', 600_000],
])('makes no call for as long as `Retry-After: %s` asks, within a bound', (retryAfter, ms) => {
  const { source, request } = tokenSource();
  source.answer = { status: 429, retryAfter };
  expect(request(0)).toBe('429');
  source.answer = {};
  expect({ before: request(ms - 1), after: request(1) }).toEqual({ before: '429', after: 't2' });
});
