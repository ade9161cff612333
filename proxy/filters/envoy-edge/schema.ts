// Fields of the EnvoyEdge filter. The defaults are those of Envoy Gateway.

import { z } from 'zod';
import { weakerIf, weakerIfSet, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag } from '#proxy/common/primitives/schema/fields.ts';
import { headerEditAccess } from '#proxy/toolkit/fields/header-access.ts';
import { headerEditSchema } from '#proxy/toolkit/fields/header-edit-schema.ts';

const spec = z.strictObject({
  escapedSlashes: z
    .enum(['redirect', 'unescape', 'keep', 'reject'])
    .meta({
      description: 'What happens to a path with `%2F` or `%5C`. `redirect` responds with 307, and `reject` with 400.',
    })
    .default('redirect'),
  mergeSlashes: flag('Replaces consecutive slashes by one.').default(true),
  underscores: z
    .enum(['reject', 'drop', 'allow'])
    .meta({ description: 'What happens to a header with `_` in its name. `reject` responds with 400.' })
    .default('reject'),
  header: headerEditSchema.optional().meta({ protects: true }),
  keepPeerHeaders: flag(
    'Keeps `X-Forwarded-Client-Cert` and `X-Envoy-*` from `trustedPeers`, which must remove the values of clients.',
  ).optional(),
  overridable: flag('A later EnvoyEdge of the route replaces this filter.').default(false),
});

export const envoyEdgeSchema = defineFilterSchema({
  kind: 'EnvoyEdge',
  description: 'Normalises paths and removes forged headers as Envoy does, for servers that were written for Envoy.',
  spec,
  results: [],
  role: 'adaptor',
  appliesToRoute: true,
  access: {
    escapedSlashes: (_, after) => weakerIf(after === 'keep'),
    underscores: (_, after) => weakerIf(after === 'allow'),
    mergeSlashes: weakerIfUnset,
    header: headerEditAccess,
    keepPeerHeaders: weakerIfSet,
    overridable: weakerIfSet,
  },
  status: 'stable',
  untrusted: 'yes',
});
