// Refuses a request unless a header has the HMAC of its body, in the form that GitHub's webhooks use.

import { createHmac, timingSafeEqual } from 'node:crypto';
import { defineFilter } from 'easegress/filter';

export default defineFilter({
  spec: { key: { type: 'string', secret: true } },
  create: ({ key }) => ({
    async handle(ctx) {
      const body = await ctx.request.bytes();
      const wanted = Buffer.from(`sha256=${createHmac('sha256', key).update(body).digest('hex')}`);
      const sent = Buffer.from(ctx.request.headers.get('X-Hub-Signature-256') ?? '');
      return sent.length === wanted.length && timingSafeEqual(sent, wanted) ? '' : ctx.respond({ status: 401 });
    },
  }),
});
