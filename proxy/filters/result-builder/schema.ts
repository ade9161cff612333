import { z } from 'zod';
import { each, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { unknownResult } from '#proxy/toolkit/template/http/template-output.ts';
import {
  checkRequiredTemplate,
  namespacesRead,
  paramsRead,
  templateFields,
  readsClaims,
} from '#proxy/toolkit/template/http/template-schema.ts';

/** Results that a template can choose. */
export const builtResults = Array.from({ length: 10 }, (_, n) => `result${n}` as const);

export const resultBuilderSchema = defineFilterSchema({
  kind: 'ResultBuilder',
  description: 'Builds a result for `jumpIf` from a template.',
  spec: z.strictObject(templateFields),
  results: ['unknown', 'buildErr', ...builtResults],
  role: 'adaptor',
  placement: ({ template = '', ...delimiters }) => ({
    ...readsClaims({ template, ...delimiters }),
    namedResults: /result(?!\d)/.test(template) ? undefined : (template.match(/result\d/g) ?? []),
  }),
  access: each(noDirection, 'template', 'leftDelim', 'rightDelim'),
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  check: (spec) => checkRequiredTemplate(spec, (tree) => unknownResult(tree, ['unknown', ...builtResults])),
});
