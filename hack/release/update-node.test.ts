import { expect, it } from 'vitest';
import { newestUpTo } from './update-node.ts';

it.each([
  ['26.999.999', '26.15.1'],
  ['26.15.0', '26.10.0'],
  ['26.9.0', '26.9.0'],
  ['26.8.0', undefined],
])('takes the newest release of the same major version up to %s', (limit, newest) => {
  expect(newestUpTo(['24.22.3', '26.15.1', '26.9.0', '26.10.0', '26.16.0-rc.1', '27.0.0'], limit)).toBe(newest);
});
