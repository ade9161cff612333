// Reads the output of an adaptor's template, which has some of the fields of its spec.

import type { z } from 'zod';
import { Fault } from '../errors.ts';
import type { Output } from '../template.ts';
import { fieldsOf } from './built-message.ts';

/** Ignores unknown fields and null values. */
export function changesOf<S extends z.ZodType>(schema: S, output: Output): z.infer<S> {
  const parsed = schema.safeParse(withoutNulls(fieldsOf(output)));
  if (parsed.success) return parsed.data;
  throw new Fault(`the template prints an invalid value for \`${parsed.error.issues[0]?.path.join('.') ?? ''}\``);
}

function withoutNulls(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.filter((item) => item !== null).map(withoutNulls);
  const members = Object.entries(value).filter(([, member]) => member !== null);
  return Object.fromEntries(members.map(([name, member]) => [name, withoutNulls(member)]));
}
