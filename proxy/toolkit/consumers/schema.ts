// Fields that the kind Consumer shares with the consumers of an AIGatewayController, and fields that select Consumers.

import { z } from 'zod';
import {
  type AccessFields,
  type AccessRule,
  allowedNames,
  credentials,
  each,
  group,
  noDirection,
  weakerIf,
  weakerIfUnset,
} from '#proxy/common/contract/access.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { integer, list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { dottedName, lacks } from '#proxy/common/primitives/schema/syntax.ts';

const restricts = { protects: true, restricts: true };

const tokens = (period: string) =>
  integer(`Input and output tokens ${period}.`, 0, Number.MAX_SAFE_INTEGER).meta(restricts).optional();

const dollars = (period: string) =>
  z
    .number()
    .min(0)
    .max(1e9)
    .meta({ description: `Estimated cost in US dollars ${period}.`, ...restricts })
    .optional();

export const onlyTrailingStar = lacks(
  [/\*(?!$)|^\^|(?<!\w)\.\*$/],
  'is compared as plain text; only a `*` at the end is a wildcard',
);

export const modelAccessFields = {
  models: list(
    requiredText('A name; a trailing `*` matches any rest.', 256),
    256,
    'The models that it may use. Default: all.',
  )
    .meta(restricts)
    .optional()
    .meta(onlyTrailingStar),
  budget: z
    .strictObject({
      tokensPerMinute: tokens('in a minute'),
      tokensPerDay: tokens('in a day of UTC'),
      tokensPerMonth: tokens('in a month of UTC'),
      usdPerDay: dollars('in a day of UTC'),
      usdPerMonth: dollars('in a month of UTC'),
    })
    .meta({ description: 'Limits for language models, over all proxies and pipelines.', ...restricts })
    .optional(),
};

export function consumerSelector(description: string) {
  return z
    .strictObject({
      plans: list(requiredText('Name of a Plan.', 253), 256, 'A Consumer needs one of these plans.')
        .meta(restricts)
        .optional(),
      matchLabels: map(text('Its value.', 63), 64, 'A Consumer needs all of these labels.').meta(restricts).optional(),
    })
    .meta({ description, ...restricts })
    .optional();
}

export type ConsumerSelector = z.infer<ReturnType<typeof consumerSelector>>;

export const identityClaim = requiredText(
  'Claim of a verified token that `identities` lists. It may be a list, such as `groups`.',
  256,
)
  .default('sub')
  .meta(dottedName);

const namesOrAll: AccessRule = (before, after, parents) => allowedNames(before ?? ['*'], after ?? ['*'], parents);
const limit: AccessRule = (before, after) => weakerIf(Number(after ?? Infinity) > Number(before ?? Infinity));
const limits = each(limit, 'month', 'day', 'minute');

export const modelAccess: AccessFields = {
  models: namesOrAll,
  budget: each(limit, 'tokensPerMinute', 'tokensPerDay', 'tokensPerMonth', 'usdPerDay', 'usdPerMonth'),
};

export const selectorAccess: AccessFields = {
  plans: namesOrAll,
  matchLabels: (before, after) =>
    weakerIf(Object.entries(mappingOf(before)).some(([name, value]) => mappingOf(after)[name] !== value)),
};

/** How `easegress diff` judges changes to a consumer in a unit of kind `consumers`. */
export const consumerAccess: AccessFields = {
  ...each(credentials, 'keys', 'identities'),
  labels: noDirection,
  ...each(weakerIfUnset, 'plan', 'disabled'),
  models: namesOrAll,
  tokens: limits,
  usd: limits,
};

/** How `easegress diff` judges changes to a plan in a unit of kind `consumers`. */
export const planAccess: AccessFields = {
  rate: group(weakerIfUnset, { requests: limit, periodMs: noDirection }),
  quota: limits,
};
