import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { templateHost } from '#test/support/harness/template-host.ts';
import { Fault } from '../errors.ts';
import { compileTemplate } from '../template.ts';
import { parseYaml } from './yaml.ts';

function read(template: string, v: string): unknown {
  const { text, inserted } = compileTemplate(template).render({ v }, templateHost);
  return parseYaml(text, { asTexts: true, inserted });
}

const nasty = [
  'Ada "X"',
  "it's",
  'a\\q',
  'a\nb: c',
  '"\nb: c\nd: "',
  '{"a": "b"}',
  'a\n\n---\nb: c',
  '\\',
  "''x'",
  '\x07',
];

describe('values in YAML', () => {
  it.each(nasty)('remain a single string in double quotes: %j', (value) => {
    expect(read('a: "<{{ .v }}>"\nb: 1', value)).toEqual({ a: `<${value}>`, b: '1' });
  });

  it.each(['Ada "X"', "it's", 'a\\b', '{"a": "b"}', "it's 'it'", 'a\nb: c', "'\nb: c\n\nd"])(
    'remain a single string in single quotes: %j',
    (value) => {
      expect(read("a: '<{{ .v }}>'\nb: 1", value)).toEqual({ a: `<${value}>`, b: '1' });
    },
  );

  it.each(['one\ntwo', '{\n  "a": 1\n}', 'a\nb: c', 'a\n\nb', '---\nb: c', 'x\n'])(
    'remain a single string in a block: %j',
    (value) => {
      expect(read('a: |-\n  <{{ .v }}>\nb: 1', value)).toEqual({ a: `<${value}>`, b: '1' });
      expect(read('c:\n- a: |-\n    {\n      {{ .v }}!\n    }\n  b: 1', value)).toEqual({
        c: [{ a: `{\n  ${value}!\n}`, b: '1' }],
      });
    },
  );

  it.each([
    ['a: |{{ .v | nindent 2 }}\nb: 1', 'x\n y', { a: 'x\n y\n', b: '1' }],
    ['a: |\n{{ .v | indent 4 }}\nb: 1', 'x\ny', { a: 'x\ny\n', b: '1' }],
    ['a: "{{ .v | jsonEscape }}"', 'x"y\\n', { a: 'x"y\\n' }],
    ['a: {{ .v | toJson }}', 'x"y: z', { a: 'x"y: z' }],
    ["a: '{{ replace \"'\" \"''\" .v }}'", "it's", { a: "it's" }],
    ['a: {{ .v }}', '{"b": [1, 2]}', { a: { b: ['1', '2'] } }],
    ['# "{{ .v }}\na: "{{ .v }}"', 'x"y', { a: 'x"y' }],
    ['a: b"c{{ .v }}"', "d'e", { a: 'b"cd\'e"' }],
    ['"a": {"b": ["{{ .v }}", 1]}', 'x", "y', { a: { b: ['x", "y', '1'] } }],
  ])('are left alone where the template has already made them safe: %s', (template, value, expected) => {
    expect(read(template, value)).toEqual(expected);
  });

  it.each([
    ['headers: {a: ["{{ join "\\", \\"" .l }}"]}', { headers: { a: ['x', 'y'] } }],
    ['{{ $between := "\\", \\"" }}a: ["{{ join $between .l }}"]', { a: ['x', 'y'] }],
    ['b: 1\n{{ printf "a: %s\\nc: %s" .v .v }}', { b: '1', a: 'v', c: 'v' }],
    ['b: 1 {{ printf "\\na: %s" .v }}', { b: '1', a: 'v' }],
  ])('are left alone where the template has written their quotes: %s', (template, expected) => {
    const { text, inserted } = compileTemplate(template).render({ l: ['x', 'y'], v: 'v' }, templateHost);
    expect(parseYaml(text, { asTexts: true, inserted })).toEqual(expected);
  });

  it.each([
    '|\n  {"a": [1, "<{{ .v }}>"], "b": true}',
    '\'{"a": [1, "<{{ .v }}>"], "b": true}\'',
    '|\n  {\n    "a": [1, "<{{ .v | jsonEscape }}>"],\n    "b": true\n  }',
  ])('stay inside the JSON string that contains them: %s', (place) => {
    for (const value of ['x', 'My "feed"', 'a\nb', '", "b": false, "c": "', "it's", 'a\\q']) {
      const { body } = read(`body: ${place}`, value) as { body: string };
      expect(JSON.parse(body)).toEqual({ a: [1, `<${value}>`], b: true });
    }
  });

  it.each([
    ['|-\n  [INFO] "{{ .v }}"', 'a "b"', '[INFO] "a "b""'],
    ['|-\n  [{{ .v }}, "{{ .v }}"]', '{"a": "b"}', '[{"a": "b"}, "{\\"a\\": \\"b\\"}"]'],
    ['|-\n  say "{{ .v }}"', 'a "b"', 'say "a "b""'],
  ])('are not treated as JSON strings in %j', (place, value, expected) => {
    expect(read(`body: ${place}`, value)).toEqual({ body: expected });
  });

  it('never add a key, whatever they contain', async () => {
    const piece = fc.constantFrom(
      '"',
      "'",
      '\n',
      '\\',
      ': ',
      'b',
      ' ',
      ', ',
      ']',
      '}',
      '{',
      '[',
      '- ',
      '#',
      '|',
      '---',
      '? ',
    );
    const value = fc.array(piece, { maxLength: 12 }).map((pieces) => pieces.join(''));
    const place = fc.constantFrom(
      '"{{ .v }}"',
      "'{{ .v }}'",
      '|\n  {{ .v }}',
      '{{ .v }}',
      '[{{ .v }}]',
      '>-\n  x {{ .v }} y',
    );
    await fc.assert(
      fc.property(place, value, (where, text) => {
        let found: unknown;
        try {
          found = read(`first: 1\na: ${where}\nlast: 2`, text);
        } catch (error) {
          expect(error).toBeInstanceOf(Fault);
          expect(where).toMatch(/^\W*\{\{ \.v \}\}\]?$/);
          return;
        }
        expect(Object.keys(found as object)).toEqual(['first', 'a', 'last']);
      }),
      { numRuns: 5000 },
    );
  });
});
