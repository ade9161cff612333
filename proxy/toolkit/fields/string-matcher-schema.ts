// A condition on a string, such as a header value or a path. If several of `exact`, `prefix` and `regex` are set, one match
// is enough. `empty` matches a missing or empty string and excludes the others.

import { z } from 'zod';
import { flag, regexpField, text } from '#proxy/common/primitives/schema/fields.ts';
import { literalCondition, literalPath, type SyntaxCheck } from '#proxy/common/primitives/schema/syntax.ts';

type Syntax = Record<'exact' | 'prefix', { syntax: SyntaxCheck }>;

const matcherSchema = ({ exact, prefix }: Syntax) =>
  z
    .strictObject({
      exact: text('Matches exactly this text.').optional().meta(exact),
      prefix: text('Matches text that starts with this.').optional().meta(prefix),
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

const plainText = literalCondition('use `prefix` without a star, or `regex`');
export const stringMatcherSchema = matcherSchema({ exact: plainText, prefix: plainText });

export const pathMatcherSchema = matcherSchema({
  exact: literalPath({ prefix: 'prefix', regexp: 'regex', isExact: true }),
  prefix: literalPath({ prefix: 'prefix', regexp: 'regex' }),
});

export type StringMatcher = z.infer<typeof stringMatcherSchema>;
