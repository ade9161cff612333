import { expect, it } from 'vitest';
import { matcherOf } from './ingress-paths.ts';

it('matches any number of requests against a regular expression', () => {
  const matches = matcherOf('/(api|v[0-9]+)+/.*/items');
  const paths = Array.from({ length: 1000 }, () => `/api/a/items/${'x'.repeat(1000)}`);
  expect(paths.filter(matches)).toHaveLength(1000);
});
