import { expect, it } from 'vitest';
import { expressionOf } from './expression.ts';

it.each([
  ['^(?:/x/[0-9]+)$', '/x/', ['/x/1', '/x/11']],
  ['(?i)^/api(/|$)', '/api', ['/api/', '/API/', '/api', '/API']],
  ['\\.(png|gif)$', '', ['.png', '.gif']],
  ['^/a|^/b', '', ['/a', '/b']],
  ['^/a.c?$', '/a', ['/ax', '/axc']],
  ['a^b', '', []],
])('%s begins with %j and matches %j', (pattern, literal, examples) => {
  expect(expressionOf(pattern)).toEqual({ literal, examples });
});
