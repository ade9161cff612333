import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { Fault, LimitFault } from '../errors.ts';
import { spentMemory, withMemory } from '../limits.ts';
import { parseYaml } from './yaml.ts';

const padding = 'x'.repeat(300);

/** Parses `template` with `json` in place of its `@`. A space after the value makes the YAML parser read it. */
function parsed(template: string, json: string, asTexts: boolean, after = ''): unknown {
  const start = template.indexOf('@');
  const text = template.replace('@', () => json + after);
  try {
    return parseYaml(text, { asTexts, inserted: [{ start, end: start + json.length, authored: '' }] });
  } catch (error) {
    if (error instanceof Fault) return 'invalid';
    throw error;
  }
}

describe('long JSON in YAML', () => {
  it('gives what the YAML parser gives', async () => {
    const numbers = '0 -0 7 -7 1.0 1.50 -0.0 1e3 1E-7 0.0000001 1e999 9007199254740993 9223372036854775808'.split(' ');
    const value = fc.oneof(
      fc.json({ stringUnit: 'binary' }),
      fc.constantFrom(...numbers, '{"<<":{"a":1}}', '{"__proto__":1}', '01', 'a'),
    );
    const json = fc.oneof(
      value.map((text) => `["${padding}",${text}]`),
      value.map((text) => JSON.stringify(padding + text)),
    );
    const template = fc.constantFrom(
      '@',
      'a: @\nb: 1',
      '- @\n',
      'a:\n  - b: &c @\n  - *c',
      '<<: @\n',
      'a: [\n  @\n  ]',
      'a: 1 # @\n',
    );
    await fc.assert(
      fc.property(template, json, fc.boolean(), (around, text, asTexts) => {
        expect(parsed(around, text, asTexts)).toEqual(parsed(around, text, asTexts, ' '));
      }),
      { numRuns: 1500 },
    );
  });

  it('stays text inside a block or quotes', () => {
    const json = `["${padding}"]`;
    expect([parsed('a: |-\n  @\n', json, false), parsed("a: '@\n  '", json, false)]).toEqual([
      { a: json },
      { a: `${json} ` },
    ]);
  });

  it('cannot add a field', () => {
    expect(parsed('{a: @\n}', `"${padding}", "admin": "yes"`, true)).toBe('invalid');
  });

  it('does not reach the YAML parser', () => {
    const json = JSON.stringify('"'.repeat(100_000));
    expect(withMemory(10_000, () => [parsed('body: @\n', json, true), spentMemory() < 10_000])).toEqual([
      { body: '"'.repeat(100_000) },
      true,
    ]);
  });
});

describe('the limits of YAML', () => {
  const levels = Array.from({ length: 9 }, (_, n) => `a${n + 1}: &a${n + 1} [${Array(9).fill(`*a${n}`).join()}]`);

  it.each([
    ['aliases that multiply', ['a0: &a0 [1]', ...levels].join('\n'), /too many values/],
    ['too many aliases', `- &a 1\n${'- *a\n'.repeat(1001)}`, /more than 1000 aliases/],
    ['deep nesting', `${'['.repeat(200)}${']'.repeat(200)}`, /nested more than 100 levels/],
  ])('name %s', (_, text, reason) => {
    const parse = () => withMemory(48 * 1024 * 1024, () => parseYaml(text));
    expect(parse).toThrow(LimitFault);
    expect(parse).toThrow(reason);
  });

  it('allow ordinary aliases', () => {
    expect(withMemory(100_000, () => parseYaml('a: &a {b: x}\nc: [*a, *a]'))).toMatchObject({
      c: [{ b: 'x' }, { b: 'x' }],
    });
  });
});
