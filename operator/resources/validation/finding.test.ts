import { expect, it } from 'vitest';
import { aboutRefusedEdit, closing, prefixed } from './finding.ts';

it('removes the effect of a refused edit, also from a finding that another one quotes', () => {
  const quoted = prefixed('line 1: ', closing('paths', 'it is invalid', '; correct it'), ' (and 2 more)');
  expect(quoted.message).toBe('line 1: it is invalid, so the paths answer 503; correct it (and 2 more)');
  expect(aboutRefusedEdit(quoted).message).toBe('line 1: it is invalid; correct it (and 2 more)');
});

it('keeps a value that reads like an effect', () => {
  const found = { message: '`body` is "down, so it answers 503"' };
  expect(aboutRefusedEdit(found)).toEqual(found);
});
