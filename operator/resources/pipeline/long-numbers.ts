// Keeps the digits of long numbers in the `body` of a step. Parsers read numbers as doubles, which turns the ID
// 9007199254740993 into its neighbour. Such a number becomes the template `{{ 9007199254740993 }}`, which sends the same
// JSON, and which survives hashing, the push protocol and the proxy's disk because it is text.

import { isRoundedByDouble } from '#proxy/common/primitives/decimal.ts';
import { isMapping, memberOf } from '#proxy/common/primitives/mapping.ts';

/** Like JSON.parse(), for a text that may hold Pipelines or GlobalFilters. */
export function parseObjects(text: string): unknown {
  return keepLongNumbers(JSON.parse(text), text, () => JSON.parse(withQuotedNumbers(text)));
}

/** A reviver could read the digits too, but it is recursive: one deeply nested object would fail the list of all others. */
function withQuotedNumbers(json: string): string {
  const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
  return json.replaceAll(stringOrNumber, (token) => (token.startsWith('"') ? token : `"${token}"`));
}

/** `parseAsWritten` parses `text` again, with numbers as strings. It is only called if a step may have a long number. */
export function keepLongNumbers(parsed: unknown, text: string, parseAsWritten: () => unknown): unknown {
  const mayHaveOne = text.includes('flow') && text.includes('body') && /[\s:,[]-?\d[\d.]{15}/.test(text);
  return mayHaveOne ? restored(parsed, parseAsWritten(), '') : parsed;
}

const inStepBody = /\/flow\/\d+(?:\/parallel\/branches\/\d+\/\d+)?\/request\/body(?:\/|$)/;

/** Protects the stack. Objects are cut off before this depth anyway (kubernetes/watch/read-object.ts). */
const maxDepth = 300;

function restored(value: unknown, written: unknown, path: string, depth = 0): unknown {
  if (depth > maxDepth) return value;
  const inner = (member: unknown, key: string | number): unknown =>
    restored(member, memberOf(written, key), `${path}/${key}`, depth + 1);
  if (Array.isArray(value)) return value.map(inner);
  if (isMapping(value))
    return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, inner(member, key)]));
  const isRounded = typeof value === 'number' && typeof written === 'string' && isRoundedByDouble(written);
  return isRounded && inStepBody.test(path) ? `{{ ${written} }}` : value;
}
