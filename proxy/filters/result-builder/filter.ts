// ResultBuilder: uses the output of its template as the result of the node.

import { rejection, rejectUnlessTolerated } from '#proxy/pipeline/answers.ts';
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
          const parsed = builtResults.find((known) => known === result);
          if (parsed !== undefined || ctx.response === null) return parsed ?? 'unknown';
          const cause = rejection(scope, 503, 'the template has printed no known result');
          return rejectUnlessTolerated(ctx, 'unknown', cause);
        });
      },
    };
  },
});
