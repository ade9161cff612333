// The kinds Consumer and Plan.

import { z } from 'zod';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { entries, referenceKey } from '#operator/resources/references.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';
import { durationField, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { literalValue } from '#proxy/common/primitives/schema/syntax.ts';
import { modelAccessFields } from '#proxy/filters/schemas.ts';

const restricts = { protects: true, restricts: true };
const dayMs = 86_400_000;
export const endDate = z.union([z.iso.date(), z.iso.datetime({ offset: true })]);

const keySchema = z
  .strictObject({
    sha256: requiredText('The digest of an ASCII key, as `easegress new consumer` or `sha256sum` prints it.', 64)
      .refine((digest) => /^[\da-f]{64}$/i.test(digest), { error: '64 hexadecimal digits' })
      .meta({ secret: true })
      .optional(),
    valueFrom: z
      .strictObject({
        secretKeyRef: z
          .strictObject({
            name: requiredText('Name of the Secret.', 253),
            key: requiredText('Its entry. Default: each entry is a key.', 253).meta(restricts).optional(),
          })
          .meta({ description: "A Secret in the Consumer's namespace." }),
      })
      .meta({ description: 'Where the key itself is.' })
      .optional(),
    expires: requiredText('The last day of UTC on which the key works, or the time at which it ends.', 64)
      .refine((text) => endDate.safeParse(text).success, {
        error: 'a date or a time, such as `2030-12-31` or `2030-12-31T18:00:00Z`',
      })
      .meta(restricts)
      .optional(),
  })
  .refine(({ sha256, valueFrom }) => (sha256 === undefined) !== (valueFrom === undefined), {
    error: 'either `sha256` or `valueFrom`',
  });

/** Unix milliseconds. */
export function expiryOf(expires: string): number {
  return Date.parse(expires) + (expires.includes('T') ? 0 : dayMs);
}

export const maxKeys = 32;

const consumerSchema = z.strictObject({
  plan: requiredText('Name of a Plan in its namespace. Without one, requests are only counted.', 253)
    .meta(restricts)
    .optional(),
  keys: list(keySchema, maxKeys, 'Its API keys. All of them share its limits.').meta({ secret: true }).default([]),
  identities: list(
    requiredText("A user name, or a value of the filter's `identityClaim`.", 256),
    64,
    'Who it is according to a Validator.',
  )
    .default([])
    .meta(literalValue('list each identity')),
  disabled: flag('Refuses its requests with 403.').meta(restricts).optional(),
  ...modelAccessFields,
});

const requests = (period: string) =>
  integer(`Requests in a ${period} of UTC.`, 0, Number.MAX_SAFE_INTEGER).meta(restricts).optional();

const planSchema = z.strictObject({
  rate: z
    .strictObject({
      requests: integer('Requests in one period.', 1, 1_000_000_000),
      per: durationField('Length of the period.')
        .refine((text) => isWithin(parseDuration(text), 10, dayMs / 24), {
          error: 'a duration from `10ms` to `1h`; use `quota` for longer periods',
        })
        .meta(restricts)
        .default('1s'),
    })
    .meta({ description: 'How fast each consumer may call, over all proxies.', ...restricts })
    .optional(),
  quota: z
    .strictObject({ requestsPerDay: requests('day'), requestsPerMonth: requests('month') })
    .meta({ description: 'How much each consumer may call, over all proxies.', ...restricts })
    .optional(),
});

function isWithin(value: number | null, min: number, max: number): boolean {
  return value !== null && value >= min && value <= max;
}

export type ConsumerSpec = z.infer<typeof consumerSchema>;
export type PlanSpec = z.infer<typeof planSchema>;

const common = {
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  body: 'spec',
  feature: 'consumers',
  status: 'classes',
  enabled: (options) => options.consumers === true,
} as const satisfies Partial<ResourceKind>;

export const consumerKind: ResourceKind = {
  ...common,
  kind: 'Consumer',
  plural: 'consumers',
  singular: 'consumer',
  shortNames: ['egconsumer'],
  revocable: true,
  optional: 'the keys of Consumers get 401',
  description: 'A customer or an application that calls your APIs, with its keys and its plan.',
  schema: consumerSchema,
  columns: [{ name: 'Plan', type: 'string', jsonPath: '.spec.plan' }],
  references: ({ spec, namespace }) =>
    entries(spec['keys']).flatMap(({ valueFrom }) =>
      referenceKey('Secret', memberOf(memberOf(valueFrom, 'secretKeyRef'), 'name'), '', namespace),
    ),
};

export const planKind: ResourceKind = {
  ...common,
  kind: 'Plan',
  plural: 'plans',
  singular: 'plan',
  shortNames: ['egplan'],
  optional: 'Consumers with a plan get 403',
  description: 'The rate and the quotas that each of its Consumers gets.',
  schema: planSchema,
  columns: [
    { name: 'Per day', type: 'integer', jsonPath: '.spec.quota.requestsPerDay' },
    { name: 'Per month', type: 'integer', jsonPath: '.spec.quota.requestsPerMonth' },
  ],
};
