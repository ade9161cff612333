import { z } from 'zod';
import { each, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import {
  checkSource,
  namespacesRead,
  paramsRead,
  templateFields,
  builtFields,
  readsClaims,
} from '#proxy/toolkit/template/http/template-schema.ts';
import { unescapedUrlValue } from '#proxy/toolkit/template/http/url-values.ts';

const output = z.object({
  method: z.string().regex(/^(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$/i, 'a method such as `POST`'),
  url: z.string(),
  ...builtFields,
  formData: z.record(z.string(), z.object({ value: z.string(), fileName: z.string() })),
});

export const requestBuilderSchema = defineFilterSchema({
  kind: 'RequestBuilder',
  description: 'Builds a request from a template, or copies one from another namespace.',
  spec: z.strictObject({
    protocol: z.enum(['http']).meta({ description: 'Protocol of the request.' }).default('http'),
    sourceNamespace: text('Copies the request of this namespace instead of using a template.', 256).optional(),
    ...templateFields,
  }),
  results: ['buildErr'],
  role: 'adaptor',
  placement: (fields) => ({
    ...beforeCall(),
    ...readsClaims(fields),
    newRequest: fields.sourceNamespace ? 'copy' : 'own',
  }),
  printsRequestHeaders: true,
  changesPath: () => true,
  access: { ...harmless('protocol'), ...each(noDirection, 'sourceNamespace', 'template', 'leftDelim', 'rightDelim') },
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  check: (spec) => checkSource(spec, output, unescapedUrlValue),
});
