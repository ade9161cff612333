// Finds the places at which a schema has a field of some name, for fields that users have put at the wrong level.

import type { z } from 'zod';
import { walkFields } from '#proxy/common/primitives/schema/shape.ts';

export interface Elsewhere {
  readonly name: string;
  /** Path of the mapping that has the field, as in `pools[].servers[]`. */
  readonly above: string;
  readonly schema: z.ZodType;
  readonly protects: boolean;
  readonly restricts: boolean;
}

/** The beginnings of names that switch a protection off, or exempt requests from it. */
export const negation = /^(?:insecure|skip|unless|disable|disallow|exclu|exempt|ignore|share|(?:public|pass)_?path)/i;

const elsewhereBySchema = new WeakMap<z.ZodType, ReadonlyMap<string, readonly Elsewhere[]>>();

/** Fields with this name anywhere in the schema, case-insensitive. */
export function fieldsCalled(root: z.ZodType, name: string): readonly Elsewhere[] {
  let fields = elsewhereBySchema.get(root);
  if (fields === undefined) {
    const found = new Map<string, Elsewhere[]>();
    const restricting = new Set<string>();
    for (const field of walkFields(root)) {
      const above = field.path.slice(0, -field.name.length).replace(/\.$/, '');
      // Stored objects may have these names at the wrong level. Outside `publicPaths` they open nothing, so they only get a warning.
      if (above.endsWith('publicPaths[]') && (field.name === 'hosts' || field.name === 'paths')) continue;
      const lower = field.name.toLowerCase();
      const others = found.get(lower) ?? [];
      const restricts = field.meta.restricts ?? restricting.has(above.replace(/(?:\[\]|\.\*)+$/, ''));
      if (restricts) restricting.add(field.path);
      others.push({ name: field.name, above, schema: field.schema, protects: field.meta.protects, restricts });
      found.set(lower, others);
    }
    fields = found;
    elsewhereBySchema.set(root, fields);
  }
  return fields.get(name.toLowerCase()) ?? [];
}
