import { expect, it } from 'vitest';
import { z } from 'zod';
import { stepFields } from '#proxy/toolkit/steps/schema.ts';
import { readFields } from './read-fields.ts';

it.each([
  ['ProtectionNotActive', true],
  ['NotYetActive', false],
])('reports %s for an unsupported field with protects: %s', (code, protects) => {
  const schema = z.strictObject({ later: z.boolean().optional().meta({ inactive: true, protects }) });
  expect(readFields(schema, { later: true }, { at: [] }).findings).toMatchObject([{ code, path: ['later'] }]);
  expect(readFields(schema, { later: false }, { at: [] }).findings).toEqual([]);
});

it.each([
  ['`id` has 3000 entries; expected at most 256', Array(3000).fill('a')],
  ['`id[0]` has 3000 characters; expected at most 2048', ['a'.repeat(3000)]],
])('names the limit of a field that has several forms: %s', (message, id) => {
  expect(readFields(stepFields.request, { path: '/', form: { id } }, { at: [] }).findings).toMatchObject([{ message }]);
});
