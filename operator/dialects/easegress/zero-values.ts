// Go cannot tell `0` and `""` from an absent field, so files for Easegress use them to mean "the default". This removes them
// from objects in Easegress's own form, but only where the field is optional and would refuse the value.

import { z } from 'zod';
import { fieldsOf } from '#operator/resources/kubectl-differences.ts';
import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { absenceOf, metaOf, shapeOf, unwrap } from '#proxy/common/primitives/schema/shape.ts';

/**
 * `isExport`: egctl wrote the object, with `null` and `""` for unset fields. Such values are then dropped even from
 * fields that restrict access, where they would otherwise be reported as mistakes.
 */
export function withoutZeroValues(schema: z.ZodType, value: Mapping, isExport = false): Mapping {
  const fields = fieldsOf(schema, value);
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, member]) => {
      const field = Object.hasOwn(fields, name) ? fields[name] : undefined;
      if (field === undefined) return [[name, member]];
      // Null `certs` and `keys` are safe to drop: the server then uses the default certificate.
      if (
        member === null &&
        ((isExport && shapeOf(field).type !== 'leaf') || ('certs' in fields && (name === 'certs' || name === 'keys')))
      )
        return [];
      return meansAbsent(field, member, isExport) ? [] : [[name, cleaned(field, member, isExport)]];
    }),
  );
}

function meansAbsent(field: z.ZodType, value: unknown, isExport: boolean): boolean {
  if (value !== 0 && value !== '') return false;
  const { protects, secret } = metaOf(field);
  if (((protects || secret) && !isExport) || !absenceOf(field).optional) return false;
  // A value of another type, such as `timeout: 0`, is a mistake in Go too.
  const bare = unwrap(field);
  const type = bare instanceof z.ZodLiteral ? typeof bare.def.values[0] : bare.type === 'enum' ? 'string' : bare.type;
  return type === typeof value && !field.safeParse(value).success;
}

function cleaned(schema: z.ZodType, value: unknown, isExport: boolean): unknown {
  const shape = shapeOf(schema);
  if (shape.type === 'list' && Array.isArray(value)) return value.map((item) => cleaned(shape.item, item, isExport));
  // Inside a restriction such as `jwt`, an empty value may be an unset template variable, so it stays an error.
  const isPipeline = shape.type === 'object' && 'filters' in shape.fields;
  return isMapping(value) && (isExport || isPipeline || !metaOf(schema).protects)
    ? withoutZeroValues(schema, value, isExport)
    : value;
}
