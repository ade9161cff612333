// The Consumers and Plans of a namespace. They are not part of a pipeline, so a new key rebuilds no filter and empties no
// cache. Consumers are spread over shards, so that one edit sends few of them.
//
//   pipeline ──▶ consumers/NAMESPACE, with the plans ──▶ consumers/NAMESPACE/SHARD, with the consumers

import { hash } from 'node:crypto';
import { z } from 'zod';
import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import { unitsPerDollar } from '../reports/budgets.ts';

const limit = z.number().optional();
const limits = z.strictObject({ month: limit, day: limit, minute: limit });

const consumerContent = z.strictObject({
  name: z.string(),
  /** Of several consumers with the same key or identity, the one that sorts first by this text gets the request. */
  rank: z.string(),
  /** `expires` is in Unix milliseconds. */
  keys: z.array(z.strictObject({ digest: z.string().meta({ secret: true }), expires: z.number().optional() })),
  identities: z.array(z.string()),
  labels: z.record(z.string(), z.string()).optional(),
  plan: z.string().optional(),
  disabled: z.boolean().optional(),
  models: z.array(z.string()).optional(),
  tokens: limits.optional(),
  usd: limits.optional(),
});

const planContent = z.strictObject({
  name: z.string(),
  rate: z.strictObject({ requests: z.number(), periodMs: z.number() }).optional(),
  quota: limits,
});

export const consumersContent = z.strictObject({
  /** The name of the namespace's first unit. */
  directory: z.string(),
  plans: z.array(planContent),
  shards: z.array(z.string()),
  consumers: z.array(consumerContent),
});

export type ConsumerContent = z.infer<typeof consumerContent>;
export type PlanContent = z.infer<typeof planContent>;
export type ConsumersContent = z.infer<typeof consumersContent>;

/** The digest by which proxies find a key. They hash a header as it arrives, with one character for each byte. */
export function keyDigest(key: string): string {
  return hash('sha256', headerBytes(key));
}

type Budget = {
  readonly [field in `tokensPer${'Minute' | 'Day' | 'Month'}` | `usdPer${'Day' | 'Month'}`]?: number | undefined;
};

/** Converts the field `budget` of a consumer to its limits for each measure. */
export function budgetLimits(budget: Budget | undefined): Pick<ConsumerContent, 'tokens' | 'usd'> {
  if (budget === undefined) return {};
  const usd = configuredLimits({ month: budget.usdPerMonth, day: budget.usdPerDay }, unitsPerDollar);
  const tokens = configuredLimits({
    month: budget.tokensPerMonth,
    day: budget.tokensPerDay,
    minute: budget.tokensPerMinute,
  });
  return Object.keys(usd).length === 0 ? { tokens } : { tokens, usd };
}

/** Leaves out the periods without a limit, because units have no undefined members. */
export function configuredLimits(all: PlanContent['quota'], scale = 1): PlanContent['quota'] {
  return Object.fromEntries(
    Object.entries(all).flatMap(([period, value]) =>
      value === undefined ? [] : [[period, Math.round(value * scale)]],
    ),
  );
}
