import { expect, test } from 'vitest';
import { headerPairs, withoutCredentials } from './header-lines.ts';

test('reads headers with any spacing and line ends', () => {
  expect(headerPairs(' X-A:1\r\n\nReferer : http://a.test\n')).toEqual([
    ['X-A', '1'],
    ['Referer', 'http://a.test'],
  ]);
});

test('names a line that is not a header', () => {
  expect(headerPairs('X-A: 1\ncanary')).toContain('"canary" is not a header');
});

test('keeps credentials out of the address', () => {
  expect(withoutCredentials('AUTHORIZATION: a\nCookie: b\nX-Api-Key: c\nBearer d\nX-Canary: key')).toBe(
    'X-Canary: key',
  );
});
