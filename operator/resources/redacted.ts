// Redacts objects and units for debug pages and printed output. The schemas of kinds and filters mark secret fields. Filters
// are found by their `kind`, anywhere in an object. Unknown kinds and fields are hidden as well, because they could be
// misspelt secrets.

import type { z } from 'zod';
import { unitKinds, type AnyUnit } from '#proxy/common/contract/units/units.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { redact, redactedText, shownHash, withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import type { Kinds } from './kind.ts';
import type { RawObject } from './object.ts';

export function redactedObject(object: RawObject, kinds: Kinds): unknown {
  const kind = kinds.get(object.kind);
  // Annotations can contain the whole spec (kubectl.kubernetes.io/last-applied-configuration).
  const annotations = Object.fromEntries(Object.keys(object.annotations).map((key) => [key, redactedText]));
  if (kind === undefined) return { ...object, spec: redactedText, annotations };
  const known = kind.body === 'whole' ? object.spec : hideUnknown(kind.schema, object.spec, noFields);
  const entries = object.kind === 'Filter' ? hideFilter(known) : hideFilterLists(known);
  return { ...object, spec: redactFilters(redact(kind.schema, entries)), annotations };
}

export function redactedUnit(unit: AnyUnit): unknown {
  const content = redactFilters(redact(unitKinds[unit.kind].content, unit.content));
  return { ...unit, hash: shownHash(unit, content), content };
}

const noFields: ReadonlySet<string> = new Set();
const filterFields: ReadonlySet<string> = new Set(['name', 'kind', 'filterRef']);

/** Hides all fields that are neither in `schema` nor in `beside`. Keeps the members of open objects. */
function hideUnknown(schema: z.ZodType, value: unknown, beside: ReadonlySet<string>): unknown {
  const shape = shapeOf(schema);
  if (shape.type === 'list' && Array.isArray(value))
    return value.map((item) => hideUnknown(shape.item, item, noFields));
  if (!isMapping(value)) return Array.isArray(value) && shape.type !== 'leaf' ? redactedText : value;
  const under = (of: (key: string) => z.ZodType | undefined, keep: boolean): unknown =>
    Object.fromEntries(
      Object.entries(value).map(([key, member]) => {
        const field = of(key);
        if (field !== undefined) return [key, hideUnknown(field, member, noFields)];
        return [key, keep || beside.has(key) ? member : redactedText];
      }),
    );
  switch (shape.type) {
    case 'object':
      return under(
        (key) => (Object.hasOwn(shape.fields, key) ? shape.fields[key] : undefined),
        shape.unknown === 'keep',
      );
    case 'map':
      return under(() => shape.value, true);
    case 'choice': {
      const option = shape.options.get(String(value[shape.key]));
      return option === undefined ? redactedText : hideUnknown(option, value, noFields);
    }
    case 'list':
      return redactedText;
    case 'leaf':
      return value;
    default:
      return shape satisfies never;
  }
}

/** Handles `filters` at the top level and in the pipelines of a GlobalFilter. */
function hideFilterLists(value: unknown): unknown {
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => {
      if (key === 'filters' && Array.isArray(member)) return [key, member.map(hideFilter)];
      return [key, key === 'beforePipeline' || key === 'afterPipeline' ? hideFilterLists(member) : member];
    }),
  );
}

function hideFilter(entry: unknown): unknown {
  if (!isMapping(entry)) return entry;
  const schema = filterSchemas.get(String(entry['kind']));
  if (schema !== undefined) return hideUnknown(schema.spec, entry, filterFields);
  return Object.fromEntries(
    Object.entries(entry).map(([key, member]) => [key, filterFields.has(key) ? member : redactedText]),
  );
}

/** The fields of a filter are next to `kind` in objects, and in `spec` in units. */
function redactFilters(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(redactFilters);
  if (typeof value === 'string') return withoutSecrets(value);
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.fromEntries(Object.entries(value).map(([key, member]) => [key, redactFilters(member)]));
  const schema = typeof members['kind'] === 'string' ? filterSchemas.get(members['kind']) : undefined;
  if (schema === undefined) return members;
  const shown = redact(schema.spec, members) as Record<string, unknown>;
  return typeof shown['spec'] === 'object'
    ? { ...shown, spec: redact((schema.expandsTo ?? schema).spec, shown['spec']) }
    : shown;
}
