import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { templateHost } from '#test/support/harness/template-host.ts';
import { bytesOfText, textOfBytes } from '../bytes.ts';
import { Fault } from '../errors.ts';
import { jsonString, parseJsonBody, toJson } from './json.ts';
import { beginRun } from '../limits.ts';
import { JsonNumber } from '../values.ts';

// A number may hold its digits or a double.
expect.addEqualityTesters([
  (a, b) => (a instanceof JsonNumber && b instanceof JsonNumber ? a.text === b.text : undefined),
]);

/** The slow reference implementation. */
function revived(text: string): unknown {
  const reviver = (_: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' ? new JsonNumber(context?.source ?? '') : value;
  try {
    return JSON.parse(text, reviver);
  } catch {
    return 'invalid';
  }
}

function parsed(text: string): unknown {
  beginRun(templateHost);
  try {
    return parseJsonBody(text);
  } catch (error) {
    if (error instanceof Fault) return 'invalid';
    throw error;
  }
}

describe('a JSON body', () => {
  it.each([
    '[0,7,99,100,-0,-1,1.0,1e2,1E+2,999999999999999,12345678901234567890,1e999]',
    '{"2":1.50,"1":2.50,"a":3.50,"a":4.50,"__proto__":5,"b\\"-1":"6.0\\\\","c":[true,false,null]}',
    '1.10',
    '[01]',
    '{1.5:1}',
    '["a',
  ])('keeps the digits of its numbers, or is invalid: %s', (text) => {
    expect(parsed(text)).toEqual(revived(text));
  });

  it('is parsed as a reviver would parse it, whatever it contains', async () => {
    const piece = fc.constantFrom(...'0 1 23 - + . e E , , [ ] " \\ true {"a": } 1.5 -2'.split(' '), ' ');
    const texts = fc.array(piece, { maxLength: 7 }).map((pieces) => `[${pieces.join('')}]`);
    await fc.assert(
      fc.property(fc.oneof(texts, fc.json()), (text) => {
        expect(parsed(text)).toEqual(revived(text));
      }),
      { numRuns: 3000 },
    );
  });
});

it('escapes as Go does', () => {
  beginRun(templateHost);
  expect(jsonString('"\\\b\0\x7f<&\u2028😀\udc80\\ud800', true)).toBe(
    '"\\"\\\\\\b\\u0000\x7f\\u003c\\u0026\\u2028😀\\ufffd\\\\ud800"',
  );
});

it.each([
  [
    '{"9":1.50,"10":-0,"a":[12345678901234567890,1e999,0.1]}',
    '{"10":-0,"9":1.50,"a":[12345678901234567890,1e999,0.1]}',
  ],
  ['{"toJSON":1,"__proto__":{"b":[],"a":{}}}', '{"__proto__":{"a":{},"b":[]},"toJSON":1}'],
  ['{"<\\udc80":"\\\\ud800"}', '{"\\u003c\\ufffd":"\\\\ud800"}'],
])('prints the body %s as Go does', (body, printed) => {
  expect(toJson(parsed(body))).toBe(printed);
});

it('sorts the keys of each object, whatever the keys of its neighbours', async () => {
  const sorted = (_: string, value: unknown): unknown =>
    value?.constructor === Object
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => a.localeCompare(b)))
      : value;
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.boolean(),
      fc.array(tie('value')),
      fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('value'), { noNullPrototype: true }),
    ),
  }));
  await fc.assert(
    fc.property(value, fc.constantFrom('', '  '), (data, indent) => {
      beginRun(templateHost);
      expect(toJson(data, { escapesHtml: true, indent })).toBe(JSON.stringify(data, sorted, indent));
    }),
  );
});

it('preserves bytes that are not UTF-8 as text, next to characters of any length', async () => {
  const character = fc
    .constantFrom('a', 'é', '日', '😀', '\u{10080}', '\ufffd')
    .map((text) => ({ text, bytes: Buffer.from(text) }));
  const invalid = fc
    .constantFrom(0x80, 0xc0, 0xff)
    .map((byte) => ({ text: String.fromCharCode(0xdc00 + byte), bytes: Buffer.of(byte) }));
  await fc.assert(
    fc.property(fc.array(fc.oneof(character, invalid)), (parts) => {
      const text = parts.map((part) => part.text).join('');
      const bytes = Buffer.concat(parts.map((part) => part.bytes));
      expect([textOfBytes(bytes), bytesOfText(text)]).toEqual([text, bytes]);
    }),
  );
});
