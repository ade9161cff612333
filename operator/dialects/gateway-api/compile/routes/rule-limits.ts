// Translates `timeouts` and `retry` of a rule into fields of its pools and the policies that they name.

import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { GrpcRule, HttpRule } from '#operator/dialects/gateway-api/resources/routes.ts';
import type { ResiliencePolicy } from '#operator/resources/pipeline/resilience.ts';
import { defaultTimeout } from '#operator/dialects/ingress/compile/backends.ts';
import type { LimiterWithBody, RetryWithReserve } from '#operator/compile/upstreams/policies.ts';
import type { SettingName } from '#operator/resources/backend-policy.ts';
import type { PoolFields } from '#proxy/filters/schemas.ts';

export interface RuleLimits {
  readonly pool: PoolFields;
  readonly policies: readonly ResiliencePolicy[];
  /** The statuses that the rule retries. `pool` has them as `failureCodes`. */
  readonly retryCodes: number[];
  /** The fields of `pool` that a BackendPolicy may override. */
  readonly defaults: readonly SettingName[];
}

type Limits = Pick<HttpRule, 'timeouts' | 'retry'>;

const maxRetries = 999;

/** Without `codes`, only failed connections are retried. An empty list would mean every status of 500 and above. */
export const unassignedStatus = 599;

/** The route asks for retries explicitly, so the retry budget must outlast the first burst of failures. */
const retryReserve = 100;

export function configuredLimits(rule: HttpRule | GrpcRule): Limits {
  return 'timeouts' in rule || 'retry' in rule ? rule : {};
}

/** `streams`: the backend speaks HTTP/2, and may be a gRPC server that sends its response headers hours later. */
export function limitsOf({ timeouts = {}, retry }: Limits, streams: boolean): RuleLimits {
  const { request, backendRequest } = timeouts;
  const timeout = backendRequest ?? (request !== undefined || streams ? '0s' : defaultTimeout);
  const pool: PoolFields = { timeout };
  const policies: ResiliencePolicy[] = [];
  const retryCodes = retry === undefined || retry.codes.length === 0 ? [unassignedStatus] : retry.codes;
  if ([request, backendRequest].some((configured = '0s') => durationMs(configured) > 0)) {
    const timeoutDuration = request ?? '0s';
    const policy: LimiterWithBody = { name: 'request', kind: 'TimeLimiter', timeoutDuration, timesBody: true };
    pool.timeLimiterPolicy = policy.name;
    policies.push(policy);
  }
  if (retry !== undefined && retry.attempts !== 0) {
    const { attempts = 1, backoff = '25ms' } = retry;
    const policy: RetryWithReserve = {
      name: 'retry',
      kind: 'Retry',
      maxAttempts: Math.min(attempts, maxRetries) + 1,
      waitDuration: backoff,
      backOffPolicy: 'exponential',
      // The back-off is a minimum, and jitter would also shorten it.
      randomizationFactor: 0,
      retryNonIdempotent: false,
      reserve: retryReserve,
    };
    pool.retryPolicy = policy.name;
    pool.failureCodes = retryCodes;
    policies.push(policy);
  }
  // An empty policy name keeps a BackendPolicy from adding retries or a time limit that the rule has switched off.
  if (retry?.attempts === 0) pool.retryPolicy = '';
  if (request !== undefined) pool.timeLimiterPolicy ??= '';
  const hasOwnTimeout = (request ?? backendRequest) !== undefined;
  return { pool, policies, retryCodes, defaults: hasOwnTimeout ? ['failureCodes'] : ['failureCodes', 'timeout'] };
}
