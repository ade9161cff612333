// The CPU that resilience policies add to a request that succeeds at once. The server is a function, because 1 us would be
// lost in the noise of real sockets.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import { DeadlineQueue } from '#proxy/upstream/resilience/deadlines.ts';
import { Policies } from '#proxy/upstream/resilience/policies.ts';
import { RetryBudget } from '#proxy/upstream/resilience/retry-budget.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { testRequest } from '#test/support/harness/pipeline-deps.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';

const batch = 50_000;
const batches = 12;

const policies: Partial<UpstreamContent> = {
  retry: { attempts: 3, wait: 500, growth: 1, jitter: 0, codes: [] },
  breaker: {
    window: 'calls',
    size: 100,
    minimum: 100,
    failureRate: 50,
    slowRate: 100,
    slowMs: 60_000,
    openMs: 60_000,
    trials: 10,
    trialMs: 0,
    codes: [],
  },
};

/** Microseconds for Retry, CircuitBreaker and TimeLimiter together. `server` must respond before send() returns. */
export function measurePolicies(server: Upstream): number {
  const clock = { now: processNow, random: Math.random, timer: () => () => {} };
  const guarded = new Policies(server.name, upstreamContentOf({ content: policies }), {
    owner: {
      clock,
      active: 0,
      retryBudget: new RetryBudget(),
      attempt: (request, callbacks) => server.send(request, callbacks),
    },
    shared: { now: processNow, counters: (_, slots) => new Int32Array(new SharedArrayBuffer(slots * 4)) },
    limits: new DeadlineQueue(1000, clock),
  });
  return leastMicros(guarded) - leastMicros(server);
}

function leastMicros(upstream: Pick<Upstream, 'send'>): number {
  const request = testRequest();
  let responses = 0;
  const callbacks = { inform() {}, error() {}, head: () => void responses++ };
  const micros = Array.from({ length: batches }, () => {
    const began = process.cpuUsage();
    for (let i = 0; i < batch; i++) upstream.send(request, callbacks);
    const { user, system } = process.cpuUsage(began);
    return (user + system) / batch;
  });
  if (responses !== batch * batches) throw new Error(`only ${responses} requests got a response`);
  return Math.min(...micros);
}
