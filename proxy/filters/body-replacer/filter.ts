// BodyReplacer: asks the server for an uncompressed response, and replaces texts in it when the flow has ended.

import { matchContentTypes } from '#proxy/compression/content-types.ts';
import { defineFilter, type PipelineResponse } from '#proxy/pipeline/filter.ts';
import { transformResponse } from '#proxy/pipeline/transform.ts';
import { forJson, forMarkup } from '#proxy/variables/bytes.ts';
import { compileText } from '#proxy/variables/text.ts';
import { type Variables, variablesOf } from '#proxy/variables/variables.ts';
import { Compression, postponeCompression } from '../compression.ts';
import { Replacer } from './replacer.ts';
import { bodyReplacerSchema } from './schema.ts';

export const bodyReplacer = defineFilter({
  schema: bodyReplacerSchema,
  create(spec, scope) {
    const hasType = matchContentTypes(spec.contentTypes);
    const compression = spec.compression === undefined ? null : new Compression(spec.compression, scope);
    const rules = spec.replacements.map((one) => ({
      text: compileText(one.text),
      json: compileText(one.with, forJson),
      markup: compileText(one.with, forMarkup),
    }));
    const replace = (response: PipelineResponse, variables: Variables): void => {
      const type = response.headers.get('content-type') ?? '';
      if (!hasType(type)) return;
      if ((response.headers.get('content-encoding') ?? 'identity') !== 'identity') return scope.count('encoded');
      const format = /json/i.test(type) ? 'json' : 'markup';
      const replacements = rules.map((rule) => ({ text: rule.text(variables), with: rule[format](variables) }));
      transformResponse(response, new Replacer(replacements, spec.once));
    };
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const variables = variablesOf(ctx, request);
        const accepted = request.headers.getAll('accept-encoding');
        request.headers.delete('accept-encoding');
        // Response work runs in reverse order, so compression comes last and sees the header again.
        postponeCompression(ctx, request);
        compression?.enable(ctx);
        ctx.onResponse((response) => {
          for (const value of accepted) request.headers.append('Accept-Encoding', value);
          replace(response, variables);
        });
        return '';
      },
    };
  },
});
