// Text that a filter takes from its own field or from an external source: a Secret key, a ConfigMap key, or a file.
//
//   secret: 616263                                                       inline text
//   secret: {valueFrom: {secretKeyRef: {name: keys, key: jwt}}}          looked up by compile, which sends it along
//
// Having such a field is all that a schema needs to declare the reference. Only keys and credentials can come from a
// Secret, and never the text of a response.

import { z } from 'zod';
import { requiredText, text } from './fields.ts';
import { type FieldMeta, metaOf, shapeOf, unwrap } from './shape.ts';

const keyReference = (kind: string) =>
  z
    .strictObject({
      name: requiredText(`Name of the ${kind}.`, 253),
      key: requiredText('Key in its data.', 253),
      namespace: text('Its namespace. Another namespace needs a ReferenceGrant there.', 253).optional(),
    })
    .optional();

const openSources = {
  configMapKeyRef: keyReference('ConfigMap'),
  file: requiredText('Path, relative to the folder of the manifest.', 4096).optional(),
};

function oneOf<T extends z.ZodRawShape>(sources: T) {
  return z.strictObject({
    valueFrom: z.strictObject(sources).refine((written) => Object.keys(written).length === 1, { error: 'one source' }),
  });
}

const elsewhere = oneOf({ secretKeyRef: keyReference('Secret'), ...openSources });
const openElsewhere = oneOf(openSources);

export type ValueSource = z.infer<typeof elsewhere>['valueFrom'];
export type SourcedText = string | { readonly valueFrom: ValueSource };

/** The `format` in the meta of a sourced field, with and without Secrets. */
export const sourcedFormat = 'text or `valueFrom`';
export const openFormat = 'text or `valueFrom` without Secrets';
export const sourcedAnyFormat = 'any or `valueFrom`';
export const sourcedListFormat = 'text, list of text or `valueFrom`';

/**
 * Creates a sourced field. `inline` validates inline text and describes the field. The text may come from a Secret if
 * the field is marked `secret`, or if `secrets` declares that it may be a credential.
 */
export function sourced(inline: z.ZodString, { secrets = metaOf(inline).secret } = {}): z.ZodType<SourcedText> {
  const format = secrets ? sourcedFormat : openFormat;
  return z.union([inline, secrets ? elsewhere : openElsewhere]).meta({ ...inline.meta(), format });
}

/** Like sourced() with Secrets, for a field that also takes a list of up to `maxItems` inline texts. */
export function sourcedOrList(inline: z.ZodString, maxItems: number): z.ZodType<SourcedText | string[]> {
  return z
    .union([inline, z.array(inline).max(maxItems), elsewhere])
    .meta({ ...inline.meta(), format: sourcedListFormat });
}

/** A value of any type, or a reference. The filter must decide which of these fields may get the referenced text. */
export function sourcedOrAny(description: string): z.ZodType {
  return z.union([elsewhere, z.unknown()]).meta({ description, format: sourcedAnyFormat });
}

const naming = new WeakMap<z.ZodType, (text: string) => ValueSource | null>();

/**
 * Marks a string field that names a source in its own syntax, as Easegress fields do: `userFile: users.txt`. The filter
 * requests the same source from its scope. Apply it last, because each further method call creates a new schema.
 */
export function namesSource<T extends z.ZodType>(field: T, source: (text: string) => ValueSource | null): T {
  naming.set(field, source);
  return field;
}

/** Whether the value is a reference without inline text, so that it can be shown even where the text is secret. */
export function isElsewhere(value: unknown): value is { readonly valueFrom: ValueSource } {
  return typeof value === 'object' && value !== null && 'valueFrom' in value && elsewhere.safeParse(value).success;
}

/** The key of the value in a unit. */
export function sourceId({ secretKeyRef, configMapKeyRef, file }: ValueSource): string {
  if (file !== undefined) return `File/${file}`;
  const kind = secretKeyRef === undefined ? 'ConfigMap' : 'Secret';
  const { namespace = '', name = '', key = '' } = secretKeyRef ?? configMapKeyRef ?? {};
  return `${kind}/${namespace}/${name}/${key}`;
}

/** The key in a unit for the absolute path of a module file, relative to which the module may import others. */
export function pathId(source: ValueSource): string {
  return `Path/${sourceId(source)}`;
}

export interface SourceUse {
  readonly path: readonly (string | number)[];
  readonly source: ValueSource;
  /** The field names the source in its own syntax (`namesSource`). */
  readonly byText?: true;
  /** What could hold a file's content instead. Absent if the field only takes a path. */
  readonly holder?: 'Secret' | 'ConfigMap';
  /** Set if the text has credentials that admit clients. */
  readonly admits?: FieldMeta['admits'];
  /** Set if the source is a module that may import others. */
  readonly code?: 'function' | 'filter';
}

/** Finds all references to sources in `value`, which need not be valid. */
export function sourcesIn(schema: z.ZodType, value: unknown): readonly SourceUse[] {
  if (!hasSources(schema)) return none;
  const found: SourceUse[] = [];
  collect(schema, value, [], found);
  return found;
}

const none: readonly SourceUse[] = [];
const withSources = new WeakMap<z.ZodType, boolean>();

/** Most schemas have no sources, and in the others most branches have none. */
function hasSources(schema: z.ZodType): boolean {
  return withSources.getOrInsertComputed(
    schema,
    () => isSourced(schema) || naming.has(unwrap(schema)) || branches(schema).some(hasSources),
  );
}

function branches(schema: z.ZodType): readonly z.ZodType[] {
  const shape = shapeOf(schema);
  switch (shape.type) {
    case 'object':
      return Object.values(shape.fields);
    case 'list':
      return [shape.item];
    case 'map':
      return [shape.value];
    case 'choice':
      return [...shape.options.values()];
    case 'leaf':
      return [];
    default:
      return shape satisfies never;
  }
}

export function isSourced(schema: z.ZodType): boolean {
  const bare = unwrap(schema);
  return bare instanceof z.ZodUnion && (bare.options.includes(elsewhere) || bare.options.includes(openElsewhere));
}

function holderOf(schema: z.ZodType, { file }: ValueSource): Pick<SourceUse, 'holder'> {
  if (file === undefined || !isSourced(schema)) return {};
  return { holder: metaOf(schema).format === openFormat ? 'ConfigMap' : 'Secret' };
}

function admitsOf(schema: z.ZodType): Pick<SourceUse, 'admits'> {
  const { admits } = metaOf(schema);
  return admits === undefined ? {} : { admits };
}

function collect(schema: z.ZodType, value: unknown, path: SourceUse['path'], found: SourceUse[]): void {
  if (value === null || !hasSources(schema)) return;
  if (typeof value === 'string') {
    const source = naming.get(unwrap(schema))?.(value) ?? null;
    if (source !== null) found.push({ path, source, byText: true, ...holderOf(schema, source), ...admitsOf(schema) });
  }
  if (typeof value !== 'object') return;
  const shape = shapeOf(schema);
  switch (shape.type) {
    case 'leaf':
      if (isElsewhere(value))
        found.push({ path, source: value.valueFrom, ...holderOf(schema, value.valueFrom), ...admitsOf(schema) });
      return;
    case 'list':
      if (Array.isArray(value)) value.forEach((item, index) => collect(shape.item, item, [...path, index], found));
      return;
    case 'choice': {
      const option = shape.options.get(String((value as Record<string, unknown>)[shape.key]));
      if (option !== undefined) collect(option, value, path, found);
      return;
    }
    case 'map':
      for (const [key, member] of Object.entries(value)) collect(shape.value, member, [...path, key], found);
      return;
    case 'object':
      for (const [key, field] of Object.entries(shape.fields)) {
        if (Object.hasOwn(value, key)) collect(field, (value as Record<string, unknown>)[key], [...path, key], found);
      }
      return;
    default:
      shape satisfies never;
  }
}
