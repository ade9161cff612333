// HeaderLookup: a header of the request names an entry of custom data, whose fields become headers. Filters with the same
// data share one table.

import { type FilterScope, defineFilter } from '#proxy/pipeline/filter.ts';
import { decodedPathOf } from '#proxy/primitives/decoded-path.ts';
import { parsedOnce } from '#proxy/primitives/parsed-once.ts';
import { beginEffort, compile } from '#proxy/primitives/regexp.ts';
import { CustomDataError, type Entry, readEntries, splitPrefix } from '../custom-data.ts';
import { fileText } from '../file-text.ts';
import { type HeaderLookupSpec, headerLookupSchema, sourceOfPrefix } from './schema.ts';

export const headerLookup = defineFilter({
  schema: headerLookupSchema,
  create(spec, scope) {
    const headerKey = spec.headerKey.toLowerCase();
    const { start } = splitPrefix(spec.etcdPrefix ?? '');
    const path = (spec.pathRegExp ?? '') === '' ? null : compile(spec.pathRegExp ?? '');
    const entries = entriesOf(spec, scope);
    return {
      handle({ request }) {
        if (request === null) return '';
        const { headers, target } = request;
        const value = headers.get(headerKey) ?? '';
        if (value === '') return '';
        let name = start + Buffer.from(value, 'latin1').toString();
        beginEffort();
        const group = path?.firstGroup(decodedPathOf(target)) ?? null;
        if (group !== null) name += `-${group}`;
        const entry = entries.get(name);
        if (entry === undefined) return '';
        for (const { etcdKey, headerKey: header } of spec.headerSetters) {
          const text = Object.hasOwn(entry, etcdKey) ? entry[etcdKey] : undefined;
          // One character for each byte.
          if (text !== undefined) headers.set(header, Buffer.from(text).toString('latin1'));
        }
        return '';
      },
    };
  },
});

const readOnce = parsedOnce(readEntries);

function entriesOf(spec: HeaderLookupSpec, scope: FilterScope): ReadonlyMap<string, Entry> {
  const { headerSetters, data = '', etcdPrefix = '' } = spec;
  const source = sourceOfPrefix(etcdPrefix);
  try {
    const entries = readOnce(fileText(scope.bytes(source === null ? data : { valueFrom: source })));
    for (const { etcdKey } of headerSetters) checkValues(entries, etcdKey);
    return entries;
  } catch (error) {
    if (error instanceof CustomDataError)
      throw new Error(`\`${source === null ? 'data' : 'etcdPrefix'}\` ${error.message}`, { cause: error });
    throw error;
  }
}

function checkValues(entries: ReadonlyMap<string, Entry>, field: string): void {
  for (const [name, entry] of entries) {
    // oxlint-disable-next-line no-control-regex -- they are what must not be there (RFC 9110 5.5)
    if (!Object.hasOwn(entry, field) || !/[\0-\x1f\x7f]/.test(entry[field] ?? '')) continue;
    const where = `an entry ${JSON.stringify(name)} whose \`${field}\``;
    throw new CustomDataError(`has ${where} has line breaks, which no header can have`);
  }
}
