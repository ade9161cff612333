// A flag whose value is JSON. It is null if the flag is absent.

import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { formatPath } from './validation/finding.ts';

export function jsonField<T>(schema: z.ZodType<T>, example: string) {
  return z
    .string()
    .transform((text, context): T | null => {
      if (text === '') return null;
      const { data, error } = schema.safeParse(tryJson(text));
      for (const { path, message } of error?.issues ?? []) {
        const at = formatPath(path.filter((step) => typeof step !== 'symbol'));
        context.addIssue({
          code: 'custom',
          message: path.length === 0 ? `JSON such as ${example}` : `${at}: ${message}`,
        });
      }
      return data ?? null;
    })
    .prefault('');
}
