// Translates what Easegress accepts in its own form into the fields of our schemas. Easegress reads objects with Go's
// encoding/json, which matches field names in any letter case. Keys of maps, such as header names, stay as they are.

import type { z } from 'zod';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { type Mapping, textOf } from '#proxy/common/primitives/mapping.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';

type Fields = Readonly<Record<string, z.ZodType>>;

/** Easegress allows these on filters as on objects, and its converters write them. They have no effect. */
const filterMetadata = ['version', 'labels', 'createdAt'];

export function translatedFields(schema: z.ZodType, value: Mapping): Mapping {
  const shape = shapeOf(schema);
  if (shape.type === 'choice') {
    const option = shape.options.get(textOf(value[shape.key]));
    return option === undefined ? value : translatedFields(option, value);
  }
  if (shape.type === 'map') {
    return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, translated(shape.value, member)]));
  }
  if (shape.type !== 'object') return value;
  const object = respelled(shape.fields, value);
  return shape.unknown === 'keep' && 'kind' in shape.fields ? translatedFilter(object) : object;
}

function translatedFilter(entry: Mapping): Mapping {
  const schema = filterSchemas.get(textOf(entry['kind']));
  if (schema === undefined) return entry;
  const fields: Fields = schema.spec.shape;
  const own = Object.entries(entry).filter(([name]) => Object.hasOwn(fields, name) || !filterMetadata.includes(name));
  const filter = respelled(fields, Object.fromEntries(own));
  return schema.fromEasegress?.(filter) ?? filter;
}

/** If a field is spelled in several ways, the extra spellings remain unknown fields and are reported. */
function respelled(fields: Fields, value: Mapping): Mapping {
  const taken = new Set(Object.keys(value));
  return Object.fromEntries(
    Object.entries(value).map(([written, member]) => {
      const name = Object.hasOwn(fields, written)
        ? written
        : Object.keys(fields).find((known) => !taken.has(known) && known.toLowerCase() === written.toLowerCase());
      if (name === undefined) return [written, member];
      taken.add(name);
      return [name, translated(fields[name], member)];
    }),
  );
}

function translated(schema: z.ZodType | undefined, value: unknown): unknown {
  if (schema === undefined || typeof value !== 'object' || value === null) return value;
  const shape = shapeOf(schema);
  if (shape.type === 'leaf') return value;
  if (!Array.isArray(value)) return translatedFields(schema, { ...value });
  return shape.type === 'list' ? value.map((item) => translated(shape.item, item)) : value;
}
