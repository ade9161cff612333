// A proxy rejects a pipeline with a field that it does not know. During an upgrade, proxies of the last release get
// their units from the new operator, so a new field with a default would stop changes to all routes with that filter.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { takenFromFilter, takenFromPool } from '#operator/compile/upstreams/upstreams.ts';
import { oldestMinor } from '#proxy/common/contract/messages.ts';
import { fieldsKnownTo } from '#proxy/common/contract/units/older-units.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { walkFields } from '#proxy/common/primitives/schema/shape.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { type KnownFields, releasedFieldsFile } from './released-fields.ts';

const { minor, mappings } = JSON.parse(readFileSync(releasedFieldsFile, 'utf8')) as KnownFields;

/** The paths of fields that released proxies get and do not know, although no object states them. */
function rejectedFields(kind: string, spec: z.ZodType): string[] {
  const hasPools = (filterSchemas.get(kind)?.expandsTo ?? filterSchemas.get(kind))?.pools !== undefined;
  const removed: string[] = [];
  const defaults = new Map<string, unknown>();
  return [...walkFields(spec, kind)].flatMap(({ path, name, schema, meta }) => {
    const mapping = path.slice(0, -name.length - 1);
    const known = mappings[mapping]?.split(' ');
    // A new mapping is checked as a field of the mapping above it.
    if (known === undefined) return [];
    const taken = mapping === kind ? takenFromFilter : known.includes('servers') ? takenFromPool : [];
    if ((hasPools && taken.includes(name)) || (meta.since > minor && !meta.protects)) removed.push(path);
    if (removed.some((above) => `${path}.`.startsWith(`${above}.`) || path.startsWith(`${above}[`))) return [];
    const absent = schema.safeParse(undefined);
    defaults.set(path, mappingOf(defaults.get(mapping))[name] ?? absent.data);
    return known.includes(name) || (absent.success && defaults.get(path) === undefined) ? [] : [path];
  });
}

it('sends released proxies no new field of a filter or pool that no object uses', () => {
  const rejected = [...filterSchemas].flatMap(([kind, one]) => rejectedFields(kind, (one.expandsTo ?? one).spec));
  expect(rejected, 'make it optional without a default, add `since`, or list it in `takenFromPool`').toEqual([]);
});

/** The paths of fields that released proxies do not know, and that have no `since`. */
function unmarkedFields(kind: string, content: z.ZodType): string[] {
  return [...walkFields(content, kind)].flatMap(({ path, name, meta }) => {
    const known = mappings[path.slice(0, -name.length - 1)]?.split(' ');
    return known === undefined || known.includes(name) || meta.since > minor ? [] : [path];
  });
}

it('marks each new field of a unit with its version', () => {
  const unmarked = Object.entries(unitKinds).flatMap(([kind, { content }]) => unmarkedFields(kind, content));
  expect(unmarked, 'add .meta({ since: N }), see the head of units.ts').toEqual([]);
  const later = z.strictObject({
    novel: z.int(),
    marked: z.strictObject({ inner: z.int() }).meta({ since: minor + 1 }),
  });
  expect(unmarkedFields('listener', later)).toEqual(['listener.novel']);
});

it('serves released proxies', () => {
  expect(oldestMinor).toBeLessThanOrEqual(minor);
});

it('reduces units to exactly the version of released proxies', () => {
  expect(fieldsKnownTo(minor) ?? minor).toBe(minor);
});

const pool = (fields: z.ZodRawShape) => ({ pools: z.array(z.strictObject(fields)) });
const flag = z.boolean().default(false);
const since = minor + 1;

it.each([
  ['a default in a pool', pool({ novel: flag }), ['Proxy.pools[].novel']],
  ['a required field', { novel: z.boolean() }, ['Proxy.novel']],
  ['a default that protects', { novel: flag.meta({ since, protects: true }) }, ['Proxy.novel']],
  [
    'the default of a mapping',
    { compression: z.object({ novel: z.int().optional() }).default({ novel: 1 }) },
    ['Proxy.compression.novel'],
  ],
  ['a default with its version', pool({ novel: flag.meta({ since }) }), []],
  ['a default in an optional mapping', { novel: z.object({ flag }).optional() }, []],
  ['a default that moves to the upstream', pool({ loadBalance: z.object({ novel: flag }) }), []],
])('judges %s', (_, fields, rejected) => {
  expect(rejectedFields('Proxy', z.strictObject(fields))).toEqual(rejected);
});
