// Fields of a request rate, for the policies of the RateLimiter filter and for the resilience policy of the same name.

import { z } from 'zod';
import type { UpstreamRate } from '#proxy/common/contract/units/upstream-rate.ts';
import { durationField, durationMs, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { integer } from '#proxy/common/primitives/schema/fields.ts';

const defaultTimeout = '100ms';
const defaultLimit = 50;

export const rateFields = {
  timeoutDuration: durationField('How long a request may wait for a later period before it is rejected.').default(
    defaultTimeout,
  ),
  limitRefreshPeriod: durationField('Length of a period.')
    .refine((period) => parseDuration(period) !== 0, { error: 'a duration above zero, such as `10ms`' })
    .meta({ restricts: true, whenAbsent: withoutPeriod })
    .default('10ms'),
  limitForPeriod: integer('Number of requests allowed per period.', 1, 1_000_000_000)
    .meta({ restricts: true })
    .default(defaultLimit),
  burst: integer(
    'Makes the limit a leaky bucket: requests are allowed at an even pace, and this many may come early.',
    0,
    100_000_000,
  ).optional(),
  scope: z
    .enum(['proxy', 'fleet'])
    .meta({
      description:
        '`fleet` applies the rate to all proxies together; requests never wait then. Default: `proxy`, each proxy allows the full rate.',
    })
    .optional()
    .meta({ restricts: true }),
};

/** A policy that only limits concurrent requests needs no period. */
function withoutPeriod({ limitForPeriod, maxConcurrent }: Readonly<Record<string, unknown>>): string | null {
  if (limitForPeriod === undefined && maxConcurrent !== undefined) return null;
  const limit = typeof limitForPeriod === 'number' ? limitForPeriod : defaultLimit;
  return `\`limitRefreshPeriod\` is missing, which means 10 ms, so ${limit * 100} requests pass per second; set a period such as \`1s\``;
}

type Rate = z.infer<z.ZodObject<typeof rateFields>> & { readonly name: string };

/** Reports fields that contradict each other. */
export function checkRate({ scope, burst, timeoutDuration }: Rate, context: z.RefinementCtx): void {
  if (scope !== 'fleet') return;
  if (burst !== undefined) {
    const message =
      'no `burst` with `scope: fleet`, which counts by periods; allow bursts with a longer `limitRefreshPeriod`';
    context.addIssue({ code: 'custom', path: ['burst'], input: burst, message });
  }
  if (timeoutDuration !== defaultTimeout && parseDuration(timeoutDuration) !== 0) {
    const message = '`0s`, because requests never wait for a limit with `scope: fleet`';
    context.addIssue({ code: 'custom', path: ['timeoutDuration'], input: timeoutDuration, message });
  }
}

export function rateOf({
  name,
  scope,
  burst,
  timeoutDuration,
  limitRefreshPeriod,
  limitForPeriod,
}: Rate): UpstreamRate {
  return {
    name,
    timeout: scope === 'fleet' ? 0 : durationMs(timeoutDuration),
    period: Math.max(1, durationMs(limitRefreshPeriod)),
    perCycle: limitForPeriod,
    ...(burst === undefined ? {} : { burst }),
    ...(scope === 'fleet' ? { fleet: true } : {}),
  };
}
