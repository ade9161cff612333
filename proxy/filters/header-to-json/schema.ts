import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { lacks } from '#proxy/common/primitives/schema/syntax.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';

const spec = z.strictObject({
  headerMap: list(
    z.strictObject({
      header: headerName('Name of the request header, case-insensitive.'),
      json: requiredText('Name of the top-level property in the body.').meta(
        lacks([/^\$\./], 'becomes part of the name; write only the name of a top-level property'),
      ),
    }),
    256,
    'Headers to copy. If several have the same property, the last one that is present in the request wins.',
  ).min(1),
});

export const headerToJsonSchema = defineFilterSchema({
  kind: 'HeaderToJSON',
  description: 'Copies request headers into the JSON body of the request.',
  spec,
  results: ['jsonEncodeDecodeErr', 'bodyReadErr'],
  role: 'adaptor',
  placement: beforeCall,
  access: harmless('headerMap'),
  status: 'stable',
  untrusted: 'yes',
});
