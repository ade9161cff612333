import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list } from '#proxy/common/primitives/schema/fields.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import { headerEditAccess } from '#proxy/toolkit/fields/header-access.ts';
import { headerEditSchema } from '#proxy/toolkit/fields/header-edit-schema.ts';
import { checkMatcher } from '#proxy/toolkit/pools/pool-rules.ts';
import { requestMatcherSchema } from '#proxy/toolkit/pools/pool-schema.ts';

const spec = z.strictObject({
  serviceCanaries: list(
    z.strictObject({
      header: headerEditSchema,
      filter: requestMatcherSchema.meta({ description: 'Requests whose headers are changed.' }),
    }),
    256,
    'Entries, tried in order; only the first match is applied.',
  ).min(1),
});

export const meshAdaptorSchema = defineFilterSchema({
  kind: 'MeshAdaptor',
  description: 'Marks the requests of a canary with a header.',
  spec,
  results: [],
  role: 'adaptor',
  placement: beforeCall,
  access: { serviceCanaries: { ...harmless('filter'), header: headerEditAccess } },
  status: 'stable',
  untrusted: 'yes',
  check: ({ serviceCanaries }) =>
    serviceCanaries.flatMap(({ filter }, index) =>
      checkMatcher(filter).map(([at, message]): [string, string] => [`serviceCanaries[${index}].${at}`, message]),
    ),
});
