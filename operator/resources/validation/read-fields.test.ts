import { expect, it } from 'vitest';
import { z } from 'zod';
import { readFields } from './read-fields.ts';

it.each([
  ['ProtectionNotActive', true],
  ['NotYetActive', false],
])('reports %s for an unsupported field with protects: %s', (code, protects) => {
  const schema = z.strictObject({ later: z.boolean().optional().meta({ inactive: true, protects }) });
  expect(readFields(schema, { later: true }, { at: [] }).findings).toMatchObject([{ code, path: ['later'] }]);
  expect(readFields(schema, { later: false }, { at: [] }).findings).toEqual([]);
});
