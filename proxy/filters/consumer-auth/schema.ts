import { z } from 'zod';
import { each, harmless, noDirection, weakerIfSet } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { plainName } from '#proxy/common/primitives/schema/syntax.ts';
import { consumerSelector, identityClaim, selectorAccess } from '#proxy/toolkit/consumers/schema.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';

const keyPlace = z
  .strictObject({
    header: headerName('A header. In `Authorization`, the key may follow `Bearer`.').optional(),
    scheme: requiredText('With `header`: a further word that the key may follow, such as `Token`.', 64)
      .refine((word) => /^[\w-]+$/.test(word), { error: 'one word, such as `Token`' })
      .optional(),
    query: requiredText('A query parameter.', 256).optional().meta(plainName),
    cookie: requiredText('A cookie.', 256).optional().meta(plainName),
  })
  .refine(({ scheme: _scheme, ...place }) => Object.keys(place).length === 1, {
    error: 'one of `header`, `query` and `cookie`',
  })
  .refine(({ scheme, header }) => scheme === undefined || header !== undefined, {
    error: '`scheme` only beside `header`',
  });

const spec = z.strictObject({
  consumerSelector: consumerSelector('The Consumers that may pass. Default: all in the namespace.'),
  keyFrom: list(keyPlace, 8, 'Where clients send their key. With an empty list, only identities count.').default([
    { header: 'X-Api-Key' },
    { header: 'Authorization' },
  ]),
  forwardKey: flag('Leaves the key in the request, for a server that checks it too.').optional(),
  identityClaim,
  consumerHeader: headerName("The header in which the server gets the consumer's name.").default('X-Consumer'),
  allowPreflights: flag('Passes CORS preflights without a key, for servers that answer them themselves.').default(
    false,
  ),
  rateLimitHeaders: z
    .enum(['always', 'refused'])
    .meta({ description: 'Which responses get `RateLimit` and `RateLimit-Policy`.' })
    .default('always'),
});

export type ConsumerAuthSpec = z.infer<typeof spec>;

export const consumerAuthSchema = defineFilterSchema({
  kind: 'ConsumerAuth',
  description: 'Identifies a Consumer by its key or identity, applies its Plan, and counts its requests.',
  spec,
  results: ['unauthorized', 'forbidden', 'rateLimited', 'unavailable'],
  events: ['unauthorized', 'forbidden', 'limited', 'unavailable', 'crowded'],
  access: {
    ...harmless('rateLimitHeaders'),
    ...each(noDirection, 'keyFrom', 'identityClaim', 'consumerHeader'),
    consumerSelector: selectorAccess,
    ...each(weakerIfSet, 'allowPreflights', 'forwardKey'),
  },
  role: 'guard',
  placement: ({ allowPreflights, keyFrom }) => ({
    preflights: !allowPreflights && keyFrom.every(({ query }) => query === undefined) && 'refuses',
  }),
  identifies: true,
  authentication: ({ consumerHeader, keyFrom }) => ({
    userHeaders: [consumerHeader],
    keyHeaders: keyFrom.flatMap(({ header }) => header ?? []),
  }),
  usesConsumers: () => true,
  guesses: { keyauth: '', consumer: '', consumers: '', quota: '' },
  status: 'stable',
  untrusted: 'yes',
});
