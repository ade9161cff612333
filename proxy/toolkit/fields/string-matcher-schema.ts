// A condition on a string, such as a header value or a path. If several of `exact`, `prefix` and `regex` are set, one match
// is enough. `empty` matches a missing or empty string and excludes the others.

import { z } from 'zod';
import { flag, regexpField, text } from '#proxy/common/primitives/schema/fields.ts';

export const stringMatcherSchema = z
  .strictObject({
    exact: text('Matches exactly this text.').optional(),
    prefix: text('Matches text that starts with this.').optional(),
    regex: regexpField('Regular expression (RE2) to search for; not anchored.').optional(),
    empty: flag('Matches if the value is missing or empty. Excludes the other three fields.').default(false),
  })
  .refine(
    (matcher) => {
      const configured = [matcher.exact, matcher.prefix, matcher.regex].some(
        (form) => form !== undefined && form !== '',
      );
      return matcher.empty ? !configured : configured;
    },
    { error: 'at least one of `exact`, `prefix` and `regex`, or `empty: true` alone' },
  )
  .meta({ description: 'Condition on a string.' });

export type StringMatcher = z.infer<typeof stringMatcherSchema>;
