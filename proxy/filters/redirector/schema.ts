import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { regexpField, text } from '#proxy/common/primitives/schema/fields.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { onlyGroups } from '#proxy/common/primitives/schema/syntax.ts';
import { type Mapping, textOf } from '#proxy/common/primitives/mapping.ts';
import { checkGroups, redirectCode } from '#proxy/toolkit/fields/url-schema.ts';

export const redirectorSchema = defineFilterSchema({
  kind: 'Redirector',
  description: 'Redirects requests whose URL matches a regular expression.',
  spec: z.strictObject({
    match: regexpField('Regular expression to find in the URL (RE2 syntax).').meta({ dependency: unseenPart }),
    matchPart: z
      .enum(['uri', 'path', 'full'])
      .meta({
        description:
          'Part of the URL that is searched: path and query as sent (`uri`), the decoded path (`path`), or the URL with scheme and host (`full`).',
      })
      .default('uri'),
    replacement: text('Replacement for each match. `$1` and `${name}` insert groups of the expression.', 4096).meta(
      onlyGroups,
    ),
    statusCode: redirectCode().default(301),
  }),
  results: ['redirected'],
  answers: ['redirected'],
  role: 'responder',
  access: harmless('matchPart', 'replacement', 'statusCode', 'match'),
  status: 'stable',
  untrusted: 'yes',
  check: ({ match, replacement }) => checkGroups('replacement', match, replacement),
});

function unseenPart({ match, matchPart }: Mapping): string | null {
  return matchPart !== 'full' && /^\^\(?https?\b[^|]*$/.test(textOf(match))
    ? 'begins with a scheme, but is only compared with the path; set `matchPart: full`'
    : null;
}
