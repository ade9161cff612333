// BandwidthLimiter: throttles the response body, whichever filter produces it. Tunnels are not limited.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { PacedBody } from './paced-body.ts';
import { bandwidthLimiterSchema } from './schema.ts';

export const bandwidthLimiter = defineFilter({
  schema: bandwidthLimiterSchema,
  create: (spec, scope) => ({
    handle(ctx) {
      ctx.onResponse((response) => {
        if (response.body !== null && response.status !== 101)
          response.body = new PacedBody(response.body, spec, scope);
      });
      return '';
    },
  }),
});
