// Finds the `discriminator` of each `oneOf` and `anyOf`. It is usually in the same schema as the list of alternatives.
// springdoc puts it on the base type that all alternatives include with `allOf`.

import { relatedSchemas, type SchemaId, type SchemaRules } from '#proxy/common/contract/api-rules.ts';
import { listOf, type Mapping, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { ApiDocument } from './document.ts';

/** The schemas as they are written in the document, each with its JSON Pointer. */
export type SourceSchemas = ReadonlyMap<SchemaId, { readonly schema: Mapping; readonly at: string }>;

interface Alternative {
  readonly id: SchemaId;
  readonly reference: string;
}

/** Adds `discriminator` to the rules, once all schemas are read. */
export function addDiscriminators(schemas: readonly SchemaRules[], source: SourceSchemas, document: ApiDocument): void {
  const discriminatorOf = (id: SchemaId): unknown => source.get(id)?.schema['discriminator'];
  const applied = new Set<unknown>();
  for (const [id, { schema }] of source) {
    const rules = schemas[id];
    const ids = rules?.oneOf ?? rules?.anyOf;
    if (rules === undefined || ids === undefined) continue;
    const alternatives = listOf(schema[rules.oneOf === undefined ? 'anyOf' : 'oneOf']).flatMap((one, at) => {
      const reference = textOf(memberOf(one, '$ref'));
      return reference === '' || ids[at] === undefined ? [] : [{ id: ids[at], reference }];
    });
    const [first = [], ...others] = alternatives.map((one) =>
      relatedSchemas(schemas, one.id, true).map(discriminatorOf),
    );
    const discriminator =
      discriminatorOf(id) ??
      first.find((one) => one !== undefined && others.every((inherited) => inherited.includes(one)));
    const property = textOf(memberOf(discriminator, 'propertyName'));
    applied.add(discriminator);
    if (property !== '')
      rules.discriminator = document.counted({ property, mapping: mappingFor(discriminator, alternatives) });
  }
  for (const [id, { at }] of source)
    if (discriminatorOf(id) !== undefined && !applied.has(discriminatorOf(id)))
      document.noteUnchecked(
        `${at}/discriminator`,
        'the subtypes of a `discriminator` are not checked; list them in `oneOf`',
      );
}

/** An alternative is selected by its entries in `mapping`, or else by the name of its schema. */
function mappingFor(discriminator: unknown, alternatives: readonly Alternative[]): [string, SchemaId][] {
  const byReference = new Map(alternatives.map(({ reference, id }) => [reference, id]));
  const byName = new Map(
    [...Map.groupBy(alternatives, ({ reference }) => nameOf(reference))].flatMap(([name, [only, second]]) =>
      only === undefined || second !== undefined ? [] : [[name, only.id] as const],
    ),
  );
  const explicit = Object.entries(mappingOf(memberOf(discriminator, 'mapping'))).map(
    ([value, target]) => [value, byReference.get(textOf(target)) ?? byName.get(nameOf(textOf(target)))] as const,
  );
  const mapped = new Set(explicit.map(([, id]) => id));
  const all = new Map([...[...byName].filter(([, id]) => !mapped.has(id)), ...explicit]);
  return [...all].flatMap(([value, id]): [string, SchemaId][] => (id === undefined ? [] : [[value, id]]));
}

/**
 * Returns the name of the schema in a reference: `Cat` for `#/components/schemas/Cat`, and also for `./Cat.yaml`, which
 * remains in `mapping` after the files of a document were joined.
 */
function nameOf(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1).replace(/\.(?:json|ya?ml)$/, '');
}
