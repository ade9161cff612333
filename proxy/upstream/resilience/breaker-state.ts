import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { CircuitBreaker } from './circuit-breaker.ts';

/** Describes an open or half-open circuit breaker as a live state. Null for a closed circuit. */
export function breakerState(breaker: CircuitBreaker, now: number): LiveState | null {
  const { state, policy } = breaker;
  if (state === 'closed') return null;
  const dryRun = policy.mode === 'metricsOnly';
  const about = { kind: 'breaker', subject: 'circuit breaker', degraded: !dryRun };
  if (policy.mode === 'forcedOpen') return { ...about, state: 'open', reason: 'its `mode` is FORCED_OPEN' };
  const cause = causeOf(breaker) + (dryRun ? '; no request is refused, because its `mode` is METRICS_ONLY' : '');
  const forMs = breaker.openFor(now);
  if (forMs > 0) return { ...about, state: 'open', reason: cause, forMs };
  return { ...about, state: 'half-open', reason: `it waits for ${policy.trials} trial calls after ${cause}` };
}

function causeOf({ opening, policy }: CircuitBreaker): string {
  const { total, failures, slow, times } = opening;
  const calls = times > 1 ? 'trial calls' : 'calls';
  if (times > 1 && total < policy.trials)
    return `only ${total} of ${policy.trials} ${calls} ended within ${policy.trialMs} ms`;
  return failures * 100 >= policy.failureRate * total
    ? `${failures} of ${total} ${calls} failed (threshold ${policy.failureRate}%)`
    : `${slow} of ${total} ${calls} took ${policy.slowMs} ms or more (threshold ${policy.slowRate}%)`;
}
