// Regular expressions in Go's syntax. A match takes linear time, whatever the expression.

import { type Regexp, RegexpError, compile } from '#proxy/common/primitives/text/regexp.ts';
import { Fault } from '../errors.ts';
import { spend, spendText } from '../limits.ts';
import { typedList } from '../values.ts';
import { func, type Func, type Functions } from './define.ts';

export const regexpFunctions: Functions = {
  ...both(
    'Match',
    func(['string', 'string'], (pattern, text) => regexp(pattern).test(text)),
  ),
  regexMatch: func(['string', 'string'], (pattern, text) => {
    try {
      return regexp(pattern).test(text);
    } catch (error) {
      if (error instanceof Fault) return false;
      throw error;
    }
  }),
  ...both(
    'Find',
    func(['string', 'string'], (pattern, text) => {
      const [match] = regexp(pattern).matches(text, 1);
      return match === undefined ? '' : text.slice(...match);
    }),
  ),
  ...both(
    'FindAll',
    func(['string', 'string', 'int'], (pattern, text, maxMatches) => {
      const matches = regexp(pattern).matches(text, maxMatches);
      spend(matches.length);
      return typedList(
        '[]string',
        matches.map((match) => text.slice(...match)),
      );
    }),
  ),
  ...both(
    'ReplaceAll',
    func(['string', 'string', 'string'], (pattern, text, replacement) => {
      return replaced(pattern, text, replacement);
    }),
  ),
  ...both(
    'ReplaceAllLiteral',
    func(['string', 'string', 'string'], (pattern, text, replacement) => {
      return replaced(pattern, text, replacement.replaceAll('$', '$$$$'));
    }),
  ),
  ...both('Split', func(['string', 'string', 'int'], split)),
  regexQuoteMeta: func(['string'], (text) => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')),
};

function both(name: string, definition: Func): Functions {
  return { [`regex${name}`]: definition, [`mustRegex${name}`]: definition };
}

/** As in Go, and unlike in routes, a dot does not match line breaks. */
const prefix = '(?-s)';

function regexp(pattern: string): Regexp {
  try {
    return compile(pattern.includes('.') ? prefix + pattern : pattern);
  } catch (error) {
    if (error instanceof RegexpError) throw new Fault(new RegexpError(pattern, error.reason).message);
    throw error;
  }
}

function replaced(pattern: string, text: string, replacement: string): string {
  spendText(text.length);
  const result = regexp(pattern).replaceAll(text, replacement);
  spendText(result.length);
  return result;
}

/** Returns at most `maxMatches` pieces; all if it is negative. */
function split(pattern: string, text: string, maxMatches: number): string[] {
  if (maxMatches === 0) return typedList('[]string', []);
  if (pattern !== '' && text === '') return typedList('[]string', ['']);
  const pieces: string[] = [];
  let from = 0;
  let end = 0;
  for (const [start, behind] of regexp(pattern).matches(text, maxMatches)) {
    if (maxMatches > 0 && pieces.length === maxMatches - 1) break;
    end = start;
    if (behind !== 0) pieces.push(text.slice(from, end));
    from = behind;
  }
  if (end !== text.length) pieces.push(text.slice(from));
  spend(pieces.length);
  return typedList('[]string', pieces);
}
