// BodyReplacer: requests an uncompressed response from the server, and replaces strings in it after the flow has ended.

import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
import { matchContentTypes } from '#proxy/toolkit/compression/content-types.ts';
import { adjustValidators, hasChangedCopy } from '#proxy/pipeline/bodies/content-fields.ts';
import { defineFilter, type PipelineResponse } from '#proxy/pipeline/filter.ts';
import { transformResponse } from '#proxy/pipeline/bodies/transform.ts';
import { forJson } from '#proxy/toolkit/variables/bytes.ts';
import { compileText, variablesIn } from '#proxy/toolkit/variables/text.ts';
import { type Variables, variablesOf } from '#proxy/toolkit/variables/variables.ts';
import { Compression, postponeCompression } from '#proxy/toolkit/compression/compression.ts';
import { Replacer } from './replacer.ts';
import { bodyReplacerSchema } from './schema.ts';

/** Variables that have the same value for every request of a given URL. */
const ofUrl =
  /^(?:(?:best_)?http_host|host|server_(?:name|port)|(?:pass_access_)?scheme|https|(?:document_|(?:escaped_)?request_)?uri|(?:is_)?args|query_string|arg_.+|literal_dollar)$/;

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
    // With a nonce, for example, the page differs each time although the server's is unchanged.
    const varies = spec.replacements.some((one) =>
      variablesIn(`${one.text} ${one.with}`).some((name) => !ofUrl.test(name)),
    );
    const replace = (response: PipelineResponse, variables: Variables): void => {
      const type = response.headers.get('content-type') ?? '';
      // A 304 rarely has a Content-Type. The client's weak ETag shows that its copy was modified.
      if (response.status === 304 && hasChangedCopy(response.headers, variables.request.headers))
        adjustValidators(response.headers, 'weaken');
      if (!hasType(type)) return;
      if ((response.headers.get('content-encoding') ?? 'identity') !== 'identity') return scope.count('encoded');
      const format = /json/i.test(type) ? 'json' : 'markup';
      const replacements = rules.map((rule) => ({ text: rule.text(variables), with: rule[format](variables) }));
      transformResponse(response, new Replacer(replacements, spec.once), varies ? 'drop' : 'weaken');
    };
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const variables = variablesOf(ctx, request);
        const accepted = request.headers.getAll('accept-encoding');
        request.headers.delete('accept-encoding');
        if (varies && request.method === 'GET' && (request.headers.get('accept') ?? '').split(',').some(hasType)) {
          // The client may have a copy whose validators predate this filter.
          request.headers.delete('if-none-match');
          request.headers.delete('if-modified-since');
        }
        // Response hooks run in reverse order, so compression comes last and sees the restored header.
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
