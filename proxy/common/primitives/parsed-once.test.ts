import { describe, expect, it } from 'vitest';
import { parsedOnce } from './parsed-once.ts';

describe('a text that is parsed once', () => {
  it('gives one result for equal texts, and its error each time', () => {
    const parsed: string[] = [];
    const parse = parsedOnce((text) => {
      parsed.push(text);
      return JSON.parse(text) as object;
    });
    const first = parse('{"a":1}');
    expect(parse(`{"a":${1}}`)).toBe(first);
    expect(parse('{"a":2}')).toEqual({ a: 2 });
    for (let i = 0; i < 2; i++) expect(() => parse('{')).toThrow();
    expect(parsed).toEqual(['{"a":1}', '{"a":2}', '{', '{']);
  });
});
