// Describes the values that a field accepts, for messages.

import { z } from 'zod';
import { absenceOf, metaOf, unwrap } from '#proxy/common/primitives/schema/shape.ts';
import { openFormat, sourcedFormat, sourcedListFormat } from '#proxy/common/primitives/schema/sourced-text.ts';

export const formats: Readonly<Record<string, string>> = {
  duration: 'a duration such as `500ms`, `30s` or `1m30s`',
  regexp: 'a regular expression in RE2 syntax',
  base64: 'base64 text',
  cidr: 'an IP address or network, such as `10.0.0.0/8`',
  url: 'a URL',
  [sourcedFormat]:
    'a string, or `{valueFrom: …}` with one of `secretKeyRef: {name: …, key: …}`, `configMapKeyRef: {name: …, key: …}` and `file: …`',
  [sourcedListFormat]:
    'a string, a list of strings, or `{valueFrom: …}` with one of `secretKeyRef: {name: …, key: …}`, `configMapKeyRef: {name: …, key: …}` and `file: …`; put a number or boolean in quotes',
  [openFormat]:
    'a string, or `{valueFrom: …}` with `configMapKeyRef: {name: …, key: …}` or `file: …`; it cannot come from a Secret, because others can see it',
};

/** The expected format, as the end of a sentence. */
export function expectedForm(schema: z.ZodType): string {
  const format = formats[metaOf(schema).format];
  if (format !== undefined) return format;
  const bare = unwrap(schema);
  if (bare instanceof z.ZodString) {
    const least = (bare.minLength ?? 0) > 0 ? ' that is not empty' : '';
    return `a string${least}`;
  }
  if (bare instanceof z.ZodNumber) {
    const whole = bare.format === 'safeint' ? 'a whole number' : 'a number';
    const { minValue, maxValue } = bare;
    if (maxValue === null || maxValue >= Number.MAX_SAFE_INTEGER) {
      return minValue === null || minValue <= Number.MIN_SAFE_INTEGER ? whole : `${whole} of at least ${minValue}`;
    }
    return `${whole} from ${minValue ?? 0} to ${maxValue}`;
  }
  if (bare instanceof z.ZodBoolean) return '`true` or `false`';
  if (bare instanceof z.ZodEnum) return `one of ${quoted(activeOptions(schema, bare))}`;
  if (bare instanceof z.ZodLiteral) {
    return `${bare.values.size > 1 ? 'one of ' : ''}${quoted([...bare.values].map(String))}`;
  }
  if (bare instanceof z.ZodArray) return 'a list';
  if (bare instanceof z.ZodObject) return mappingForm(bare);
  if (bare instanceof z.ZodRecord || bare instanceof z.ZodDiscriminatedUnion) return 'a mapping';
  if (bare instanceof z.ZodUnion) return (bare.options as z.ZodType[]).map(expectedForm).join(' or ');
  return 'another value';
}

/** Lists the required fields, or else the optional ones, because users often write a plain value instead of a mapping. */
function mappingForm({ shape }: z.ZodObject): string {
  const names = Object.keys(shape);
  const needed = names.filter((name) => !absenceOf(shape[name] as z.ZodType).optional);
  if (needed.length > 0) return `a mapping such as \`{${needed.map((name) => `${name}: …`).join(', ')}}\``;
  return names.length > 8 ? 'a mapping' : `a mapping of ${quoted(names)}`;
}

export function activeOptions(schema: z.ZodType, { options }: z.ZodEnum): string[] {
  const { inactiveValues } = metaOf(schema);
  return options.filter((option) => !inactiveValues.includes(option)).map(String);
}

function quoted(values: readonly string[]): string {
  return values.map((value) => (value === '' ? '``' : `\`${value}\``)).join(', ');
}
