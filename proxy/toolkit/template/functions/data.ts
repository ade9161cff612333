// Sprig functions for defaults, JSON and types.

import { Fault, LimitFault } from '../errors.ts';
import { type JsonStyle, compactJson, parseJson, toJson } from '../formats/json.ts';
import { isTrue, kindOf, typeOf } from '../values.ts';
import { func, variadic, type Functions } from './define.ts';

const prettyJson: JsonStyle = { escapesHtml: true, indent: '  ' };
const rawJson: JsonStyle = { escapesHtml: false, indent: '' };

export const dataFunctions: Functions = {
  default: variadic(['any'], 'any', (fallback, ...[given = null]) => (isTrue(given) ? given : fallback)),
  empty: func(['any'], (value) => !isTrue(value)),
  coalesce: variadic([], 'any', (...values) => values.find(isTrue) ?? null),
  all: variadic([], 'any', (...values) => values.every(isTrue)),
  any: variadic([], 'any', (...values) => values.some(isTrue)),
  ternary: func(['any', 'any', 'bool'], (yes, no, condition) => (condition ? yes : no)),
  fail: func(['string'], (message) => {
    throw new Fault(message);
  }),

  toJson: func(['any'], (value) => lenient(() => toJson(value, compactJson), '')),
  toPrettyJson: func(['any'], (value) => lenient(() => toJson(value, prettyJson), '')),
  fromJson: func(['string'], (text) => lenient(() => parseJson(text), null)),
  toRawJson: func(['any'], (value) => toJson(value, rawJson)),
  mustToJson: func(['any'], (value) => toJson(value, compactJson)),
  mustToPrettyJson: func(['any'], (value) => toJson(value, prettyJson)),
  mustToRawJson: func(['any'], (value) => toJson(value, rawJson)),
  mustFromJson: func(['string'], parseJson),

  typeOf: func(['any'], typeOf),
  typeIs: func(['string', 'any'], (type, value) => typeOf(value) === type),
  typeIsLike: func(['string', 'any'], (type, value) => [type, `*${type}`].includes(typeOf(value))),
  kindOf: func(['any'], kindOf),
  kindIs: func(['string', 'any'], (kind, value) => kindOf(value) === kind),
};

/** Functions without `must` ignore errors. */
function lenient<T>(run: () => T, otherwise: T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof Fault && !(error instanceof LimitFault)) return otherwise;
    throw error;
  }
}
