// Compiles a StringMatcher of a spec. `exact`, `prefix` and `regex` are alternatives; `empty` stands alone.

import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import type { StringMatcher } from './string-matcher-schema.ts';

export type StringTest = (text: string) => boolean;

/** A missing string is tested as ``. Throws RegexpError; the test throws EffortError for excessively long strings. */
export function compileStringMatcher(matcher: StringMatcher): StringTest {
  if (matcher.empty) return (text) => text === '';
  const { exact = '', prefix = '' } = matcher;
  const matches = compileRegex(matcher.regex ?? '');
  if (matches === null && prefix === '') return (text) => exact !== '' && text === exact;
  return (text) =>
    (exact !== '' && text === exact) || (prefix !== '' && text.startsWith(prefix)) || matches?.(text) === true;
}

/** Each matcher has its own effort budget. */
function compileRegex(pattern: string): StringTest | null {
  if (pattern === '') return null;
  const regexp = compile(pattern);
  return (text) => {
    beginEffort();
    return regexp.test(text);
  };
}
