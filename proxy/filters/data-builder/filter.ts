// DataBuilder: parses the output of its template as YAML and stores it for later templates.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { setMember } from '#proxy/toolkit/template/values.ts';
import { parseYaml } from '#proxy/toolkit/template/formats/yaml.ts';
import { dataFromResponses } from '#proxy/toolkit/template/response-use.ts';
import { FilterTemplate } from '#proxy/toolkit/template/http/template-run.ts';
import { dataBuilderSchema } from './schema.ts';

export const dataBuilder = defineFilter({
  schema: dataBuilderSchema,
  create(spec, scope) {
    const template = new FilterTemplate(spec.template ?? '', { ...spec, keepsResponse: true }, scope);
    return {
      readsResponse: template.readsResponse,
      states: template.states,
      handle(ctx) {
        return template.run(ctx, ({ text, inserted, withoutResponses }) => {
          if (withoutResponses !== undefined) dataFromResponses.add(ctx.data);
          setMember(ctx.data, spec.dataKey, parseYaml(text, { inserted }));
          return '';
        });
      },
    };
  },
});
