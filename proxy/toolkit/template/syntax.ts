// `%#v`: prints values in Go syntax.

import { maxDepth, spend, spendText } from './limits.ts';
import { quote } from './formats/quote.ts';
import { Fault } from './errors.ts';
import { GoObject, Int, sortedEntries, stringOf, typeOf } from './values.ts';

/** `print` formats a single value with a verb and the flags of the format. */
export function goSyntax(value: unknown, print: (value: unknown, verb: string) => string, depth = 0): string {
  spend(1);
  const text = stringOf(value);
  if (text !== null) return print(text, 'q');
  if (typeof value !== 'object') return print(value, 'v');
  if (value === null) return depth === 0 ? print(null, 'v') : 'interface {}(nil)';
  if (value instanceof Int) return value.type.startsWith('u') ? `0x${value.value.toString(16)}` : print(value, 'v');
  if (value instanceof GoObject) return value.toString();
  if (depth >= maxDepth) throw new Fault(`maps and lists are nested more than ${maxDepth} levels deep`);
  const items =
    value instanceof Uint8Array
      ? [...value].map((byte) => `0x${byte.toString(16)}`)
      : Array.isArray(value)
        ? value.map((item) => goSyntax(item, print, depth + 1))
        : sortedEntries(value).map(([key, member]) => `${quote(key)}:${goSyntax(member, print, depth + 1)}`);
  spendText(items.reduce((sum, item) => sum + item.length, 0));
  return `${value instanceof Uint8Array ? '[]byte' : typeOf(value)}{${items.join(', ')}}`;
}
