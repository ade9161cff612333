import { expect, it } from 'vitest';
import type { z } from 'zod';
import { ownGroup } from '#operator/resources/index.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { metaOf, shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { unknownFieldFinding } from './unknown-field.ts';

/** The harmless fields of a schema that an older version, which lacks them, takes for a misspelt restriction. */
function* lookalikes(schema: z.ZodType, isInRestriction: boolean): Generator<string> {
  const shape = shapeOf(schema);
  if (shape.type === 'list') yield* lookalikes(shape.item, isInRestriction);
  if (shape.type === 'map') yield* lookalikes(shape.value, isInRestriction);
  if (shape.type === 'choice') for (const option of shape.options.values()) yield* lookalikes(option, isInRestriction);
  if (shape.type !== 'object') return;
  for (const [name, field] of Object.entries(shape.fields)) {
    const { protects, restricts = isInRestriction } = metaOf(field);
    const { [name]: _, ...fields } = shape.fields;
    const unknown = { name, fields, written: {}, root: field, pattern: '' };
    const { code, facts } = unknownFieldFinding(unknown, [name], isInRestriction);
    if (!protects && !restricts && code === 'UnknownProtectingField' && facts?.suggestion !== undefined)
      yield `${name} resembles ${facts.suggestion}`;
    yield* lookalikes(field, restricts);
  }
}

// After a rollback, such a field would close its object. Give a new field another name instead of listing it here.
it('has no further harmless field that resembles a restriction', () => {
  const own = kinds.all.filter(({ group }) => group === ownGroup).map(({ schema }) => schema);
  const schemas = [...own, ...Array.from(filterSchemas.values(), ({ spec }) => spec)];
  expect([...new Set(schemas.flatMap((schema) => [...lookalikes(schema, false)]))].toSorted()).toMatchInlineSnapshot(`
    [
      "afterPipeline resembles beforePipeline",
      "exposedHeaders resembles allowedHeaders",
      "forwardKey resembles forwardTo",
      "http3 resembles https",
      "path resembles paths",
      "rule resembles rules",
      "timeLimiter resembles rateLimiter",
      "timeLimiterPolicy resembles rateLimiterPolicy",
    ]
  `);
});
