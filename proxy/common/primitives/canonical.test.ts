import { expect, it } from 'vitest';
import { canonicalJson } from './canonical.ts';

it.each([
  ['{"b":[{"d":1,"c":null}],"a":"\\n","":0}', '{"":0,"a":"\\n","b":[{"c":null,"d":1}]}'],
  ['{"a":0,"9":1,"10":{"2":0,"-":0}}', '{"10":{"-":0,"2":0},"9":1,"a":0}'],
  ['{"toJSON":1,"__proto__":{"b":1,"a":2},"Z":0}', '{"Z":0,"__proto__":{"a":2,"b":1},"toJSON":1}'],
])('sorts the keys of %s as texts', (text, canonical) => {
  expect(canonicalJson(JSON.parse(text))).toBe(canonical);
});

it('leaves out undefined members, and writes undefined items as null', () => {
  expect(canonicalJson({ a: undefined, b: [undefined] })).toBe('{"b":[null]}');
});
