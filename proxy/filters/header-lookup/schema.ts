// Fields of the HeaderLookup filter, which adds data about a client or tenant to its requests.

import { z } from 'zod';
import { each, noDirection, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list, regexpField, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { namesSource, sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { customDataSource } from '#proxy/toolkit/shared-data/custom-data.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';
import { readTable } from './table.ts';

export const sourceOfPrefix = (prefix: string) => customDataSource(prefix, 'configMapKeyRef');

const spec = z.strictObject({
  headerKey: headerName('Request header that contains the name of the entry.'),
  data: sourced(text('Table of entries, as YAML.', 1_048_576).meta({ secret: true })).optional(),
  etcdPrefix: namesSource(
    text('Custom data with the table. `tenants/` stands for the key `tenants` of the ConfigMap `custom-data`.'),
    sourceOfPrefix,
  ).optional(),
  pathRegExp: regexpField(
    'Regular expression (RE2) to search for in the path. The match of its first group is appended to the name, after a `-`.',
  ).optional(),
  headerSetters: list(
    z.strictObject({
      etcdKey: requiredText('Field of the entry.'),
      headerKey: headerName('Request header that gets its value.'),
    }),
    64,
    'Headers to set. They replace headers of the same name.',
  ).min(1),
});

export const headerLookupSchema = defineFilterSchema({
  kind: 'HeaderLookup',
  description: 'Sets request headers from custom data that another header names.',
  spec,
  results: [],
  role: 'adaptor',
  placement: beforeCall,
  access: { ...each(noDirection, 'headerKey', 'data', 'etcdPrefix', 'pathRegExp'), headerSetters: weakerIfUnset },
  status: 'stable',
  identifies: true,
  authentication: ({ headerKey, headerSetters }) => ({
    userHeaders: headerSetters.map((setter) => setter.headerKey),
    keyHeaders: [headerKey],
  }),
  untrusted: 'yes',
  check: ({ data = '', etcdPrefix = '' }) => {
    if (data !== '' && etcdPrefix !== '') {
      return [['data', '`data` and `etcdPrefix` exclude each other; keep the one that has the entries']];
    }
    if (data === '' && sourceOfPrefix(etcdPrefix) === null) {
      return [['data', 'there are no entries; set `data`, or `etcdPrefix` for a key of ConfigMap `custom-data`']];
    }
    const table = typeof data === 'string' ? readTable(data, []) : null;
    return typeof table === 'string' ? [['data', `\`data\` ${table}`]] : [];
  },
  checkValue: ({ headerSetters }, _, base64) => {
    const table = readTable(fileText(Buffer.from(base64, 'base64')), headerSetters);
    return typeof table === 'string' ? [[table]] : [];
  },
});

export type HeaderLookupSpec = z.infer<typeof spec>;
