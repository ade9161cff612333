// Fields of the WaitingRoom filter, which admits the customers of a sale in order, at a rate, and up to a number.

import { z } from 'zod';
import { type AccessRule, each, harmless, noDirection, weakerIf } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { cookieDomainField, domainOf } from '#proxy/common/primitives/schema/cookie-domain.ts';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { integer, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { redisFaults, redisSchema, redisValueFaults } from '#proxy/common/primitives/schema/redis.ts';
import { dottedName, plainName } from '#proxy/common/primitives/schema/syntax.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';
import { roomLimits } from './limits.ts';

const restricts = { protects: true, restricts: true };
const zonedTime = z.iso.datetime({ offset: true });

const customer = z
  .strictObject({
    claim: requiredText('A claim that an earlier Validator or OIDCAdaptor has verified, such as `sub`.', 256)
      .optional()
      .meta(dottedName),
    header: headerName('A request header that an earlier filter has checked or set.').optional(),
    cookie: requiredText('A cookie that an earlier filter has checked.', 256).optional().meta(plainName),
  })
  .refine((place) => Object.keys(place).length === 1, { error: 'one of `claim`, `header` and `cookie`' })
  .meta({
    description: 'What tells customers apart. A request without it gets 401. Default: a signed cookie of the gateway.',
    ...restricts,
  });

const spec = z.strictObject({
  opensAt: requiredText('Nobody is admitted before this time. Those who arrive earlier are drawn by lot.', 64)
    .refine((written) => zonedTime.safeParse(written).success, {
      error: 'a time with its zone, such as `2027-11-26T09:00:00Z`',
    })
    .meta(restricts)
    .optional(),
  places: integer('The most customers that are ever admitted. Requires `customer`.', 0, roomLimits.customers)
    .meta(restricts)
    .optional(),
  admitPerMinute: integer('Customers that all proxies together admit in a minute. 0 pauses the sale.', 0, 100_000_000)
    .meta(restricts)
    .optional(),
  maxActive: integer('The most customers whose admission lasts at the same time.', 1, roomLimits.customers)
    .optional()
    .meta({ ...restricts, since: 29 }),
  customer: customer.optional(),
  cookieDomain: cookieDomainField("Domain whose hosts share the gateway's cookie, and so are one room.")
    .optional()
    .meta({ since: 29 }),
  session: durationField("How long an admission lasts after the customer's last request.")
    .refine((written) => (parseDuration(written) ?? 1000) >= 1000, { error: 'a duration of at least `1s`' })
    .default('30m'),
  sale: requiredText(
    'Name of the sale in its namespace. A new name starts a new sale. Default: the object and filter that define it.',
    1024,
  ).optional(),
  store: z.strictObject({ redis: redisSchema }).meta({ description: 'Where the queue and the places are kept.' }),
});

export type WaitingRoomSpec = z.infer<typeof spec>;

/** For a limit that admits nobody at 0, and everybody if it is absent. */
const weakerIfRaised: AccessRule = (before, after) => weakerIf(Number(after ?? Infinity) > Number(before ?? Infinity));

export const waitingRoomSchema = defineFilterSchema({
  kind: 'WaitingRoom',
  description: 'Lets customers wait their turn, and admits them at a rate until all places are taken.',
  spec,
  results: ['waiting', 'soldOut', 'unauthorized', 'form'],
  events: ['admitted', 'waiting', 'sold_out', 'unauthorized', 'unavailable', 'data_lost'],
  role: 'guard',
  admitsEverybody: true,
  placement: (room) => ({ readsClaims: room.customer?.claim !== undefined, dataKey: 'waitingRoom' }),
  access: {
    ...harmless('session'),
    // Another sale or store has all of its places again.
    ...each(noDirection, 'customer', 'cookieDomain', 'sale', 'store'),
    opensAt: (before, after) => weakerIf(timeOf(after) < timeOf(before)),
    ...each(weakerIfRaised, 'places', 'admitPerMinute', 'maxActive'),
  },
  authentication: (room) => ({ cookieDomain: domainOf(room) || undefined }),
  summary: ({ sale, opensAt, places, admitPerMinute, maxActive }) => [
    sale !== undefined && `sale ${sale}`,
    opensAt !== undefined && `opens at ${opensAt}`,
    places !== undefined && `${places} places`,
    admitPerMinute !== undefined && (admitPerMinute === 0 ? 'paused' : `admits ${admitPerMinute} a minute`),
    maxActive !== undefined && `at most ${maxActive} active`,
  ],
  definedAt: (room, definition) => ({ ...room, sale: room.sale ?? definition }),
  inTests: ({ opensAt: _opensAt, places: _places, admitPerMinute: _rate, maxActive: _active, ...room }) => room,
  guesses: { flashsale: '', queue: '', waitroom: '' },
  status: 'stable',
  untrusted: 'yes',
  checkValue: (_, field, base64) => redisValueFaults(field.replace('store.redis.', ''), base64),
  check({ places, customer: written, cookieDomain, store: { redis } }) {
    const [fault] = redisFaults(redis);
    if (fault !== undefined) return [[`store.redis.${fault[0]}`, fault[1]]];
    if (cookieDomain !== undefined && written !== undefined) {
      const message = `\`cookieDomain: ${cookieDomain}\` has no effect, because a room with \`customer\` sets no cookie; remove it, or set it on the login`;
      return [['cookieDomain', message, 'SuspiciousValue']];
    }
    if (places === undefined || written !== undefined) return [];
    const message = `\`places: ${places}\` requires \`customer\`, because a visitor can get any number of cookies; write \`customer: { claim: sub }\` after a login`;
    return [['places', message]];
  },
});

function timeOf(written: unknown): number {
  return typeof written === 'string' ? Date.parse(written) : -Infinity;
}
