// The rate limit of a pool in its upstream unit. Times are milliseconds.

import { z } from 'zod';

export const upstreamRate = z.strictObject({
  name: z.string(),
  /** The maximum wait for a permit. */
  timeout: z.number().min(0),
  period: z.number().min(1),
  perCycle: z.number().int().min(1),
  /** Present for a leaky bucket. */
  burst: z.number().int().min(0).optional(),
  /** The rate applies to all proxies together. */
  fleet: z.literal(true).optional(),
});
export type UpstreamRate = z.infer<typeof upstreamRate>;
