import { z } from 'zod';
import { noDirection, upperLimit } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { integer } from '#proxy/common/primitives/schema/fields.ts';

export const bandwidthLimiterSchema = defineFilterSchema({
  kind: 'BandwidthLimiter',
  description: 'Limits the speed at which each response is sent.',
  spec: z.strictObject({
    bytesPerSecond: integer('Speed of one response.', 1024, Number.MAX_SAFE_INTEGER).meta({ restricts: true }),
    after: integer('Bytes at the start of a response that are sent at full speed.', 0, Number.MAX_SAFE_INTEGER).default(
      0,
    ),
  }),
  results: [],
  role: 'adaptor',
  access: { bytesPerSecond: upperLimit, after: noDirection },
  status: 'stable',
  untrusted: 'yes',
});
