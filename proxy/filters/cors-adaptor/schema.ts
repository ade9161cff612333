// Fields of the CORSAdaptor filter, which handles CORS for servers that do not.

import { z } from 'zod';
import {
  allowedNames,
  each,
  emptyAllowsAll,
  group,
  harmless,
  noDirection,
  weakerIf,
  weakerIfSet,
} from '#proxy/common/contract/access.ts';
import { flag, integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { headerPattern } from '#proxy/toolkit/fields/header-schema.ts';
import { originRemedy } from './origins.ts';

const origin = requiredText('Origin, such as `https://shop.example`. May contain one `*` as a wildcard.').refine(
  (value) => value.indexOf('*') === value.lastIndexOf('*'),
  { error: 'an origin with at most one `*`, such as `https://*.example.com`' },
);

const spec = z.strictObject({
  allowedOrigins: list(origin, 256, 'Origins whose pages may send requests; empty allows any.')
    .default([])
    .meta({ restricts: true }),
  allowedMethods: list(requiredText('Method.', 32), 32, 'Methods that cross-origin requests may use; `*` allows any.')
    .default(['GET', 'HEAD', 'POST'])
    .meta({ restricts: true }),
  allowedHeaders: list(
    headerPattern('Header name, or `*` for any.'),
    256,
    'Request headers that scripts may set; empty allows `Accept`, `Content-Type` and `X-Requested-With`.',
  )
    .default([])
    .meta({ restricts: true }),
  allowCredentials: flag('Allows cookies and other credentials. Ignored while any origin is allowed.').default(false),
  exposedHeaders: list(
    headerPattern('Header name, or `*` for all.'),
    256,
    'Response headers that scripts may read.',
  ).default([]),
  maxAge: integer(
    'How many seconds browsers may cache a preflight response. 0 leaves it to the browser, -1 disables caching.',
    -1,
    86_400_000,
  ).default(0),
  enforcedBy: z
    .enum(['gateway', 'browser'])
    .meta({
      description:
        '`gateway`, the default, stops requests that are not allowed. `browser` passes them on without CORS headers, lists all allowed methods and headers in preflight responses, and replaces the CORS headers of servers.',
    })
    .optional(),
  supportCORSRequest: flag(
    'Accepted for compatibility with Easegress 2.0. It has no effect: all cross-origin requests are handled.',
  ).default(false),
});

export const corsAdaptorSchema = defineFilterSchema({
  kind: 'CORSAdaptor',
  description: 'Handles CORS: answers preflight requests and adds the headers that browsers need to responses.',
  spec,
  results: ['preflighted', 'rejected'],
  answers: ['preflighted'],
  role: 'responder',
  placement: () => ({ preflights: 'answers', afterCall: 'the server also gets preflights and refused requests' }),
  decorates: 'always',
  guesses: { cors: '' },
  access: group(noDirection, {
    ...harmless('maxAge', 'supportCORSRequest'),
    ...each(allowedNames, 'allowedMethods', 'allowedHeaders', 'exposedHeaders'),
    allowedOrigins: emptyAllowsAll(allowedNames),
    allowCredentials: weakerIfSet,
    enforcedBy: (_, after) => weakerIf(after === 'browser'),
  }),
  status: 'stable',
  untrusted: 'yes',
  check: (cors) => [...mistakesOf(cors)].map(([path, message]) => [path, message, 'SuspiciousValue']),
});

export type CorsSpec = z.infer<typeof spec>;

function* mistakesOf({ allowedOrigins, allowedMethods, allowCredentials }: CorsSpec): Iterable<[string, string]> {
  for (const [index, text] of allowedOrigins.entries()) {
    const remedy = originRemedy(text);
    if (remedy !== null)
      yield [`allowedOrigins[${index}]`, `no browser sends the origin ${JSON.stringify(text)}; ${remedy}`];
  }
  for (const [index, text] of allowedMethods.entries()) {
    if (/[,\s]/.test(text))
      yield [
        `allowedMethods[${index}]`,
        `${JSON.stringify(text)} is not a method; make each method a separate list item`,
      ];
  }
  if (allowCredentials && (allowedOrigins.length === 0 || allowedOrigins.includes('*'))) {
    yield [
      'allowCredentials',
      '`allowCredentials` is ignored while any origin is allowed; list your sites in `allowedOrigins`',
    ];
  }
}
