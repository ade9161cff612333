// HeaderLookup: a header of the request names an entry of custom data, whose fields become headers. Filters with the same
// data share one table.

import { type FilterScope, defineFilter } from '#proxy/pipeline/filter.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { dropOtherSpellings, keepHeader } from '#proxy/protocols/exchange/copies.ts';
import { splitPrefix } from '#proxy/toolkit/shared-data/custom-data.ts';
import { matchPath } from '#proxy/toolkit/fields/path-match.ts';
import { type HeaderLookupSpec, headerLookupSchema, sourceOfPrefix } from './schema.ts';
import { readTable, type Table } from './table.ts';

export const headerLookup = defineFilter({
  schema: headerLookupSchema,
  create(spec, scope) {
    const headerKey = spec.headerKey.toLowerCase();
    const { start } = splitPrefix(spec.etcdPrefix ?? '');
    const path = (spec.pathRegExp ?? '') === '' ? null : compile(spec.pathRegExp ?? '');
    const groupOf = path === null ? null : (text: string) => path.firstGroup(text);
    const entries = entriesOf(spec, scope);
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const { headers } = request;
        const value = keepHeader(headers, headerKey);
        if (value === '') return '';
        let name = start + Buffer.from(value, 'latin1').toString();
        beginEffort();
        const group = groupOf === null ? null : matchPath(ctx, request, groupOf);
        if (group !== null) name += `-${group}`;
        const entry = entries.get(name);
        if (entry === undefined) return '';
        // A separate pass, because the setters themselves may name both `X-User` and `X_User`.
        for (const setter of spec.headerSetters) dropOtherSpellings(headers, setter.headerKey.toLowerCase());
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

function entriesOf({ headerSetters, data = '', etcdPrefix = '' }: HeaderLookupSpec, scope: FilterScope): Table {
  const source = sourceOfPrefix(etcdPrefix);
  const table = readTable(scope.value(source === null ? data : { valueFrom: source }), headerSetters);
  if (typeof table === 'string') throw new Error(`\`${source === null ? 'data' : 'etcdPrefix'}\` ${table}`);
  return table;
}
