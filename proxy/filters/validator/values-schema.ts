import { z } from 'zod';
import { list, regexpField, text } from '#proxy/common/primitives/schema/fields.ts';

export const valuesSchema = z
  .strictObject({
    values: list(text('Value.', 4096), 128, 'Accepted values.').default([]),
    regexp: regexpField('Regular expression (RE2) to search for in a value; not anchored.').optional(),
  })
  .refine(({ values, regexp = '' }) => values.length > 0 || regexp !== '', {
    error: 'at least one of `values` and `regexp`',
  });

export type ValuesSpec = z.infer<typeof valuesSchema>;
