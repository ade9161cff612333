// Compiles the resilience policies that a pool names into fields of its upstream unit.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { rateOf, type Pool } from '#proxy/filters/schemas.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { policyFields, type ResiliencePolicy } from '#operator/resources/pipeline/resilience.ts';
import type { Place } from '../engine/inputs.ts';

type Kind = ResiliencePolicy['kind'];
type PolicyOf<K extends Kind> = Extract<ResiliencePolicy, { kind: K }>;

/**
 * Only generated pipelines have `reserve` and `codes`. For retries, `codes` replaces the `failureCodes` of the pool.
 */
export type RetryWithReserve = PolicyOf<'Retry'> & { readonly reserve?: number; readonly codes?: number[] };

/** Only generated pipelines have `timesBody`. It also applies to the `timeout` of the pool. */
export type LimiterWithBody = PolicyOf<'TimeLimiter'> & { readonly timesBody?: true };

/** An `inherited` policy applies without being named. Unknown names are skipped; upstreams.ts reports them. */
export function policiesOf(
  pool: Pool,
  policies: readonly ResiliencePolicy[],
  inherited: readonly ResiliencePolicy[] = [],
): Pick<UpstreamContent, 'retry' | 'breaker' | 'timeLimit' | 'timesBody' | 'rate'> {
  const ofKind = <K extends Kind>(kind: K): PolicyOf<K> | undefined =>
    inherited.find((policy): policy is PolicyOf<K> => policy.kind === kind) ??
    policyNamed(policies, kind, pool[policyFields[kind]]);
  const retry = ofKind('Retry');
  const breaker = ofKind('CircuitBreaker');
  const rate = ofKind('RateLimiter');
  const limiter: LimiterWithBody | undefined = ofKind('TimeLimiter');
  const timeLimit = limiter === undefined ? 0 : durationMs(limiter.timeoutDuration);
  // Pools of GRPCProxy have no such field.
  const { failureCodes: codes = [] } = pool as Partial<Pool>;
  return {
    ...(retry === undefined ? {} : { retry: retryOf(retry, codes) }),
    ...(breaker === undefined || breaker.mode === 'DISABLED' ? {} : { breaker: breakerOf(breaker, codes) }),
    ...(timeLimit === 0 ? {} : { timeLimit }),
    ...(limiter?.timesBody === true ? { timesBody: true } : {}),
    ...(rate === undefined ? {} : { rate: rateOf(rate) }),
  };
}

export function policyNamed<K extends Kind>(
  policies: readonly ResiliencePolicy[],
  kind: K,
  name: string | undefined,
): PolicyOf<K> | undefined {
  return policies.find((policy): policy is PolicyOf<K> => policy.kind === kind && policy.name === name);
}

/** For a filter without pools. An unknown name is only a warning, because stored objects may have one. */
export function forwarderRetry(
  { schema, spec }: { readonly schema: FilterSchema; readonly spec: Readonly<Record<string, unknown>> },
  policies: readonly ResiliencePolicy[],
  { object, path }: Place,
): { readonly content?: Pick<UpstreamContent, 'retry'>; readonly warning?: Diagnostic } {
  const { retryField = '' } = schema;
  const name = spec[retryField];
  if (typeof name !== 'string' || name === '') return {};
  const policy = policyNamed(policies, 'Retry', name);
  if (policy !== undefined) return { content: { retry: retryOf(policy, []) } };
  const message = `${name} is not a Retry policy of this pipeline, so it has no effect; add it to \`resilience\` or correct the name`;
  return { warning: { ...diagnostic('UnknownPolicy', object, `${path}.${retryField}`, message), severity: 'warning' } };
}

function retryOf(policy: RetryWithReserve, codes: number[]): NonNullable<UpstreamContent['retry']> {
  return {
    attempts: policy.maxAttempts,
    wait: durationMs(policy.waitDuration),
    growth: policy.backOffPolicy.toLowerCase() === 'exponential' ? 1.5 : 1,
    jitter: policy.randomizationFactor,
    ...(policy.retryNonIdempotent ? { anyMethod: true } : {}),
    codes: policy.codes ?? codes,
    ...(policy.reserve === undefined ? {} : { reserve: policy.reserve }),
  };
}

function breakerOf(policy: PolicyOf<'CircuitBreaker'>, codes: number[]): NonNullable<UpstreamContent['breaker']> {
  return {
    window: policy.slidingWindowType === 'COUNT_BASED' ? 'calls' : 'seconds',
    size: policy.slidingWindowSize,
    minimum: policy.minimumNumberOfCalls,
    failureRate: policy.failureRateThreshold,
    slowRate: policy.slowCallRateThreshold,
    slowMs: durationMs(policy.slowCallDurationThreshold),
    openMs: durationMs(policy.waitDurationInOpenState),
    ...(policy.maxWaitDurationInOpenState === undefined
      ? {}
      : { maxOpenMs: durationMs(policy.maxWaitDurationInOpenState) }),
    ...(policy.mode === 'FORCED_OPEN' ? { mode: 'forcedOpen' } : {}),
    ...(policy.mode === 'METRICS_ONLY' ? { mode: 'metricsOnly' } : {}),
    trials: policy.permittedNumberOfCallsInHalfOpenState,
    trialMs: durationMs(policy.maxWaitDurationInHalfOpenState),
    codes,
  };
}
