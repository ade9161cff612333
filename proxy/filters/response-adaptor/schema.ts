import { z } from 'zod';
import { each, harmless, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import { literalBody } from '#proxy/common/primitives/schema/syntax.ts';
import { codingFields, checkCoding } from '#proxy/toolkit/compression/coding-schema.ts';
import { headerEditAccess } from '#proxy/toolkit/fields/header-access.ts';
import { headerEditSchema } from '#proxy/toolkit/fields/header-edit-schema.ts';
import {
  checkTemplate,
  namespacesRead,
  paramsRead,
  templateFields,
} from '#proxy/toolkit/template/http/template-schema.ts';

/** The fields that a template may also set. */
const changes = {
  header: headerEditSchema.optional(),
  body: text('New body.', 1_048_576).optional().meta(literalBody('print `body` from `template`')),
};

/** The output of a template. */
export const responseChangesSchema = z.object(changes);
export type ResponseChangesSpec = z.infer<typeof responseChangesSchema>;

export const responseAdaptorSchema = defineFilterSchema({
  kind: 'ResponseAdaptor',
  description: 'Changes the headers or body of a response.',
  spec: z.strictObject({
    ...changes,
    finalHeader: headerEditSchema
      .meta({
        description:
          'Like `header`, but for the response that the client gets, whichever filter makes it. The filter may then run before there is a response.',
      })
      .optional(),
    ...codingFields,
    ...templateFields,
  }),
  results: ['responseNotFound', 'compressFailed', 'decompressFailed', 'buildErr'],
  role: 'adaptor',
  placement: ({ finalHeader, header, body, template, compress, decompress }) => ({
    needsResponse:
      (finalHeader === undefined || [header, body, template, compress, decompress].some(Boolean)) &&
      'run it after the filter that responds, or only set `finalHeader`',
  }),
  decorates: 'reached',
  seesErrors: true,
  access: {
    ...harmless('body', 'compress', 'decompress'),
    ...each(noDirection, 'template', 'leftDelim', 'rightDelim'),
    header: headerEditAccess,
    finalHeader: headerEditAccess,
  },
  guesses: { responsetransformer: '', responseheadermodifier: 'finalHeader', addresponseheader: 'finalHeader' },
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  check: (spec) => [...checkCoding(spec), ...checkTemplate(spec, responseChangesSchema)],
});
