import { z } from 'zod';
import {
  allowedNames,
  each,
  noDirection,
  weakerIf,
  weakerIfAdded,
  weakerIfSet,
  weakerIfUnset,
} from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { type Mapping } from '#proxy/common/primitives/mapping.ts';

export const flagOrListFormat = 'boolean, or list of text';

const passPath = requiredText('A path as clients send it, such as `/docs` or `/static/*`.').refine(
  (path) => /^(?:\/[^*?#]*|(?:\/[^*?#]*)?\/\*)$/.test(path),
  { error: 'a path such as `/docs`, or a prefix such as `/static/*`' },
);

const spec = z.strictObject({
  document: sourced(requiredText('An OpenAPI 3.0 or 3.1 document, as YAML or JSON.', 4 * 1024 * 1024)),
  mode: z
    .enum(['enforce', 'log'])
    .meta({ description: '`log` passes invalid requests, and reports them in the console and the access log.' })
    .default('enforce'),
  basePath: requiredText(
    "What precedes the document's paths in requests; `/` for nothing. Default: the paths of its `servers`.",
  )
    .refine((path) => path.startsWith('/'), { error: 'a path that begins with `/`' })
    .optional(),
  verifiedSchemes: list(
    requiredText('A name in `securitySchemes`.', 256),
    64,
    'The schemes that earlier filters verify. Operations that need others are closed. Default: `security` is ignored.',
  )
    .meta({ protects: true, restricts: true })
    .optional(),
  serverSchemes: list(
    requiredText('A name in `securitySchemes`.', 256),
    64,
    'With `verifiedSchemes`: the schemes that the server checks, with their scopes. The gateway passes anyone to their operations.',
  )
    .optional()
    .meta({
      dependency: ({ verifiedSchemes }: Mapping) =>
        verifiedSchemes === undefined
          ? 'has no effect, because `security` is ignored without `verifiedSchemes`; set that field too'
          : null,
    }),
  passPaths: list(passPath, 256, 'Paths that pass unchecked if the document lacks them.').optional(),
  multiSegmentParameters: list(
    requiredText('The name of a path parameter.', 256),
    64,
    'Path parameters that can hold slashes.',
  ).optional(),
  strictTimes: flag('Requires RFC 3339 for `time`, `date-time` and `duration`, so times need a zone.').optional(),
  skipFormats: z
    .union([z.boolean(), list(requiredText('A format, such as `email`.', 64), 64, 'Formats.')], {
      error: '`true`, or a list of formats such as `[email]`',
    })
    .meta({ description: 'The formats that are not checked, or `true` for all.', format: flagOrListFormat })
    .default(false),
  skipUnsupportedPatterns: flag('Skips patterns that cannot be run, instead of refusing the document.').default(false),
});

export type OpenApiValidatorSpec = z.infer<typeof spec>;

const skippedFormats = (value: unknown): unknown => (value === true ? ['*'] : value);

export const openApiValidatorSchema = defineFilterSchema({
  kind: 'OpenAPIValidator',
  description: 'Checks paths, methods, parameters and JSON bodies against an OpenAPI document.',
  spec,
  results: ['invalid'],
  events: ['refused', 'logged', 'too_costly'],
  role: 'guard',
  access: {
    ...each(noDirection, 'document', 'basePath'),
    ...each(weakerIfAdded, 'serverSchemes', 'passPaths', 'multiSegmentParameters'),
    strictTimes: weakerIfUnset,
    skipFormats: (before, after, parents) => allowedNames(skippedFormats(before), skippedFormats(after), parents),
    skipUnsupportedPatterns: weakerIfSet,
    mode: (_, after) => weakerIf(after === 'log'),
    verifiedSchemes: (before, after, parents) => allowedNames(before ?? ['*'], after ?? ['*'], parents),
  },
  guesses: { openapi: 'document', swagger: 'document' },
  status: 'stable',
  untrusted: 'yes',
});
