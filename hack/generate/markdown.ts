// Markdown tables. Cells are not padded, so that a longer word changes only its own line.

import { posix } from 'node:path';
import { z } from 'zod';
import {
  absenceOf,
  metaOf,
  shapeOf,
  unwrap,
  walkFields,
  type WalkedField,
} from '#proxy/common/primitives/schema/shape.ts';

const minSharedFields = 3;

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(escapeCell).join(' | ')} |\n`;
  return line(head) + line(head.map(() => '---')) + rows.map(line).join('');
}

/** The location of a table in the manual. `file` is relative to docs/reference. */
interface Section {
  readonly title: string;
  readonly file: string;
  readonly anchor: string;
}

/** A field, with the fields below it. Equal fields of different objects have the same `key`. */
interface Field {
  readonly path: string;
  readonly name: string;
  readonly cells: readonly string[];
  readonly inner: readonly Field[];
  readonly key: string;
  readonly rowCount: number;
}

/** Writes the tables of fields. Fields that an earlier table or row has described are named with a link instead. */
export class FieldTables {
  private readonly described: { section: Section; path: string; keys: Set<string>; fieldCount: number }[] = [];

  table(schema: z.ZodType, section: Section): string {
    const fields = treeOf([...walkFields(schema)]);
    return table(['Field', 'Type', 'Default', 'Description'], this.rows(fields, section, '', fields.length));
  }

  /** `fields` are those of the object at `path` that need a row, out of `fieldCount`. */
  private rows(fields: readonly Field[], section: Section, path: string, fieldCount: number): string[][] {
    if (fields.length > 0)
      this.described.push({ section, path, keys: new Set(fields.map(({ key }) => key)), fieldCount });
    return fields.flatMap(({ path: at, cells: [type = '', fallback = '', text = ''], inner }) => {
      const { own, reference } = this.withoutDescribed(inner, section);
      return [[`\`${at}\``, type, fallback, text + reference], ...this.rows(own, section, at, inner.length)];
    });
  }

  private withoutDescribed(fields: readonly Field[], from: Section): { own: readonly Field[]; reference: string } {
    const [best] = this.described
      .map((object) => ({ ...object, shared: fields.filter(({ key }) => object.keys.has(key)) }))
      .filter(({ shared }) => rowCountOf(shared) >= minSharedFields)
      .toSorted((a, b) => rowCountOf(b.shared) - rowCountOf(a.shared));
    if (best === undefined) return { own: fields, reference: '' };
    const { section, path, shared, fieldCount } = best;
    const file = section.file === from.file ? '' : posix.relative(posix.dirname(from.file), section.file);
    const link = section === from && path !== '' ? '' : `[${section.title}](${file}#${section.anchor})`;
    const place = [path && `\`${path}\``, link].filter(Boolean).join(' of ');
    const which =
      shared.length === fieldCount ? 'the fields of' : `${shared.map(({ name }) => `\`${name}\``).join(', ')} as in`;
    const rest = this.withoutDescribed(
      fields.filter((field) => !shared.includes(field)),
      from,
    );
    return { own: rest.own, reference: ` It has ${which} ${place}.${rest.reference}` };
  }
}

/** Takes the fields below `parent` from the start of `walked`, which lists each field before those below it. */
function treeOf(walked: WalkedField[], parent = ''): Field[] {
  const isBelow = (path: string): boolean =>
    parent === '' || path.startsWith(`${parent}.`) || path.startsWith(`${parent}[`);
  const fields: Field[] = [];
  for (let field = walked[0]; field !== undefined && isBelow(field.path); field = walked[0]) {
    walked.shift();
    const { path, schema, meta } = field;
    const name = path.slice(path.lastIndexOf('.') + 1);
    const cells = [typeOf(schema), fallbackOf(schema), [meta.description, ...marksOf(field)].join(' ')];
    const inner = treeOf(walked, path);
    const key = `${name} ${cells.join()} (${inner.map((one) => one.key).join()})`;
    fields.push({ path, name, cells, inner, key, rowCount: 1 + rowCountOf(inner) });
  }
  return fields;
}

function rowCountOf(fields: readonly Field[]): number {
  return fields.reduce((sum, { rowCount }) => sum + rowCount, 0);
}

function marksOf({ meta }: WalkedField): string[] {
  const marks: string[] = [];
  if (meta.inactive) marks.push(meta.protects ? '_Not supported yet: the object is refused._' : '_Not supported yet._');
  if (meta.inactiveValues.length > 0) {
    marks.push(`_Not supported yet: ${meta.inactiveValues.map((value) => `\`${String(value)}\``).join(', ')}._`);
  }
  if (meta.secret) marks.push('_Secret._');
  return marks;
}

function typeOf(schema: z.ZodType): string {
  const { format } = metaOf(schema);
  if (format !== '') return format;
  const shape = shapeOf(schema);
  switch (shape.type) {
    case 'object':
    case 'choice':
      return 'object';
    case 'list':
      return `list of ${typeOf(shape.item)}`;
    case 'map':
      return `map of ${typeOf(shape.value)}`;
    case 'leaf':
      return leafType(unwrap(shape.schema));
    default:
      return shape satisfies never;
  }
}

function leafType(schema: z.ZodType): string {
  if (schema instanceof z.ZodString) return 'text';
  if (schema instanceof z.ZodBoolean) return 'boolean';
  if (schema instanceof z.ZodEnum)
    return schema.options.map((option) => (option === '' ? 'empty' : `\`${option}\``)).join(', ');
  if (schema instanceof z.ZodLiteral) return [...schema.values].map((value) => `\`${String(value)}\``).join(', ');
  if (schema instanceof z.ZodUnion) return (schema.options as z.ZodType[]).map(leafType).join(' or ');
  if (schema instanceof z.ZodNumber) return numberType(schema);
  return 'any';
}

function numberType(schema: z.ZodNumber): string {
  const { minValue, maxValue } = schema;
  const bounded = minValue !== null && maxValue !== null && Math.abs(maxValue) < Number.MAX_SAFE_INTEGER;
  return bounded ? `number, ${minValue} to ${maxValue}` : 'number';
}

function fallbackOf(schema: z.ZodType): string {
  const { optional, fallback } = absenceOf(schema);
  if (!optional) return 'required';
  if (fallback === undefined || fallback === '') return '';
  if (typeof fallback === 'object' && Object.keys(fallback as object).length === 0) return '';
  return `\`${typeof fallback === 'string' ? fallback : JSON.stringify(fallback)}\``;
}

function escapeCell(text: string): string {
  return text.replace(/\|/g, '\\|').replace(/\s*\n\s*/g, ' ');
}
