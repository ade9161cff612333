// Markdown tables. Cells are not padded, so that a longer word changes only its own line.

import { z } from 'zod';
import {
  absenceOf,
  metaOf,
  shapeOf,
  unwrap,
  walkFields,
  type WalkedField,
} from '#proxy/common/primitives/schema/shape.ts';
import { proxySchema } from '#proxy/filters/proxy/schema.ts';

const minSharedFields = 3;

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(escapeCell).join(' | ')} |\n`;
  return line(head) + line(head.map(() => '---')) + rows.map(line).join('');
}

/** The objects that a table describes, by their fields. The values are Markdown that names them. */
type Described = Map<string, string>;

/** One row per field below the schema. An object with the same fields as one that is described already refers to that. */
export function fieldTable(schema: z.ZodType, described: Described = new Map()): string {
  const all = Array.from(walkFields(schema), (field) => ({
    path: field.path,
    cells: [typeOf(field.schema), fallbackOf(field.schema), [field.meta.description, ...marksOf(field)].join(' ')],
  }));
  const rows: string[][] = [];
  for (let index = 0; index < all.length; index++) {
    const { path, cells } = all[index] as (typeof all)[number];
    const end = all.findIndex(
      (row, at) => at > index && ![`${path}.`, `${path}[`].some((to) => row.path.startsWith(to)),
    );
    const inner = all.slice(index + 1, end === -1 ? undefined : end);
    const key = JSON.stringify(inner.map((row) => [row.path.slice(path.length).replace(/^\[\]/, ''), row.cells]));
    const same = inner.length < minSharedFields ? undefined : described.get(key);
    if (same === undefined) described.set(key, `\`${path}\``);
    else index += inner.length;
    const [type = '', fallback = '', text = ''] = cells;
    rows.push([`\`${path}\``, type, fallback, same === undefined ? text : `${text} It has the fields of ${same}.`]);
  }
  return table(['Field', 'Type', 'Default', 'Description'], rows);
}

/** Pools appear in many kinds, and the page of Proxy describes them for all. */
export function describedByProxy(link: string): Described {
  const described: Described = new Map();
  fieldTable(proxySchema.spec, described);
  return new Map([...described].map(([key, name]) => [key, `${name} of [Proxy](${link}#fields-of-proxy)`]));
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
  if (schema instanceof z.ZodBoolean) return 'true or false';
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
