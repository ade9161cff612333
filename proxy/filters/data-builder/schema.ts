import { z } from 'zod';
import { each, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { requiredText } from '#proxy/common/primitives/schema/fields.ts';
import {
  checkRequiredTemplate,
  namespacesRead,
  paramsRead,
  templateFields,
  readsClaims,
} from '#proxy/toolkit/template/http/template-schema.ts';

export const dataBuilderSchema = defineFilterSchema({
  kind: 'DataBuilder',
  description: 'Builds a value for the templates of later filters.',
  spec: z.strictObject({
    dataKey: requiredText('Name of the value; later templates read it as `.data.NAME`.').refine(
      (key) => key !== 'PIPELINE',
      { error: 'a name other than `PIPELINE`, which is reserved for the data of the pipeline' },
    ),
    ...templateFields,
  }),
  results: ['buildErr'],
  role: 'adaptor',
  placement: (fields) => ({ ...readsClaims(fields), dataKey: fields.dataKey }),
  access: each(noDirection, 'dataKey', 'template', 'leftDelim', 'rightDelim'),
  status: 'stable',
  untrusted: 'yes',
  namespacesRead,
  paramsRead,
  check: checkRequiredTemplate,
});
