// Custom data: what filters know about users, tenants and the like. Easegress stores it in etcd, as
// `/custom-data/<kind>/<name>`.
// Here the ConfigMap or Secret `custom-data` has a key for each kind, with its entries as YAML:
//
//   tenants: |
//     ada: {plan: gold}          or, as Easegress lists them,          - name: ada
//     bob: {plan: free}                                                  plan: gold

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import type { ValueSource } from '#proxy/common/primitives/schema/sourced-text.ts';
import { lineOfEntry, parseYaml } from '#proxy/toolkit/template/formats/yaml.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';

const customDataName = 'custom-data';

/** `tenants/eu-` selects the entries of kind `tenants` whose names begin with `eu-`. */
export function splitPrefix(prefix: string): { readonly kind: string; readonly start: string } {
  const [, kind = '', start = ''] = /^\/?([^/]*)\/?(.*)$/s.exec(prefix) ?? [];
  return { kind, start };
}

/** The key of the ConfigMap or Secret that holds a kind of custom data. Null for a prefix that names no kind. */
export function customDataSource(prefix: string, field: 'configMapKeyRef' | 'secretKeyRef'): ValueSource | null {
  const { kind: key } = splitPrefix(prefix);
  return key === '' ? null : { [field]: { name: customDataName, key } };
}

export type Entry = Readonly<Record<string, string>>;

/** The message is appended to the field name, and never quotes the data. */
export class CustomDataError extends Error {}

/** Numbers and other scalars are kept as written. Lists and maps inside an entry are omitted. */
export function readEntries(text: string): ReadonlyMap<string, Entry> {
  try {
    return entriesOf(text);
  } catch (error) {
    if (!(error instanceof Fault) && !(error instanceof CustomDataError)) throw error;
    const problem = error instanceof Fault ? `cannot be read: ${error.message}` : error.message;
    throw new CustomDataError(problem + likelyCause(text), { cause: error });
  }
}

/** Mistakes that editors and pasting from web pages introduce unnoticed. */
const slips: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/^```/, 'is a Markdown code fence; remove it'],
  [/^ *\t\s*\S/, 'is indented with a tab; indent with spaces'],
  [/(?:^ *|[:-])[\u00a0\u2000-\u200a\u202f\u3000]/, 'has a no-break or other special space; use an ordinary one'],
];

function likelyCause(text: string): string {
  const lines = text.split(/\r\n?|\n/);
  for (const [pattern, cause] of slips) {
    const index = lines.findIndex((line) => pattern.test(line));
    if (index !== -1) return `. Line ${index + 1} ${cause}`;
  }
  return '';
}

function entriesOf(text: string): ReadonlyMap<string, Entry> {
  const data = parseYaml(text, { asTexts: true });
  if (data === null) return new Map();
  if (!Array.isArray(data) && !isMapping(data)) {
    throw new CustomDataError('is neither a map nor a list; write one entry per line, as in `ada: {plan: gold}`');
  }
  if (isMapping(data) && data['kind'] === 'CustomData') {
    throw new CustomDataError('is a change request for Easegress; keep only the entries below its `list`');
  }
  const entries = new Map<string, Entry>();
  for (const [key, fields] of Array.isArray(data) ? (data as unknown[]).entries() : Object.entries(data)) {
    const name = typeof key === 'string' ? key : listedName(fields);
    if (typeof name !== 'string') throw new CustomDataError(`has an entry without \`name\` ${placeOf(text, key)}`);
    if (!isMapping(fields)) throw new CustomDataError(`has an entry ${placeOf(text, key)} that is not a map`);
    entries.set(name, textsOf(fields));
  }
  return entries;
}

/** Locates an entry of valid data in messages, as in `on line 3`. Names are not shown, because they may be API keys. */
export function entryPlace(text: string, name: string): string {
  const data = parseYaml(text, { asTexts: true });
  return placeOf(text, Array.isArray(data) ? data.findLastIndex((fields) => listedName(fields) === name) : name);
}

function placeOf(text: string, key: string | number): string {
  const line = lineOfEntry(text, key);
  if (line !== null) return `on line ${line}`;
  return typeof key === 'number' ? `(number ${key + 1})` : '(line unknown)';
}

function listedName(fields: unknown): unknown {
  return isMapping(fields) ? (fields['name'] ?? fields['key']) : undefined;
}

function textsOf(fields: Readonly<Record<string, unknown>>): Entry {
  return Object.fromEntries(
    Object.entries(fields).filter((field): field is [string, string] => typeof field[1] === 'string'),
  );
}
