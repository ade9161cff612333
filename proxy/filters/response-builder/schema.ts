import { z } from 'zod';
import { each, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import {
  checkSource,
  namespacesRead,
  paramsRead,
  templateFields,
  builtFields,
  readsClaims,
} from '#proxy/toolkit/template/http/template-schema.ts';

const output = z.object({ statusCode: z.string().regex(/^[2-5]\d\d$/, 'one from 200 to 599'), ...builtFields });

export const responseBuilderSchema = defineFilterSchema({
  kind: 'ResponseBuilder',
  description: 'Builds a response from a template, or takes one from another namespace.',
  spec: z.strictObject({
    protocol: z.enum(['http']).meta({ description: 'Protocol of the response.' }).default('http'),
    sourceNamespace: text('Uses the response of this namespace instead of a template.', 256).optional(),
    ...templateFields,
  }),
  results: ['buildErr'],
  role: 'responder',
  placement: readsClaims,
  access: { ...harmless('protocol'), ...each(noDirection, 'sourceNamespace', 'template', 'leftDelim', 'rightDelim') },
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  check: (spec) => checkSource(spec, output),
});
