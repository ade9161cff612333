// ResultBuilder: uses the output of its template as the result of the node.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { parseYaml } from '#proxy/toolkit/template/formats/yaml.ts';
import { FilterTemplate } from '#proxy/toolkit/template/http/template-run.ts';
import { builtResults, resultBuilderSchema } from './schema.ts';

export const resultBuilder = defineFilter({
  schema: resultBuilderSchema,
  create(spec, scope) {
    const template = new FilterTemplate(spec.template ?? '', { ...spec, keepsResponse: true }, scope);
    return {
      readsResponse: template.readsResponse,
      states: template.states,
      handle(ctx) {
        return template.run(ctx, ({ text }) => {
          const plain = text.trim();
          const named = plain === '' ? '' : builtResults.find((known) => known === plain);
          if (named !== undefined) return named;
          const result = parseYaml(text, { asTexts: true }) ?? '';
          if (result === '') return '';
          return builtResults.find((known) => known === result) ?? 'unknown';
        });
      },
    };
  },
});
