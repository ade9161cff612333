// MeshAdaptor: applies the header changes of the first entry that matches the request.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { compileRequestHeaderEdit } from '#proxy/toolkit/fields/header-edit.ts';
import { compileRequestMatcher } from '#proxy/toolkit/pools/request-matcher.ts';
import { meshAdaptorSchema } from './schema.ts';

export const meshAdaptor = defineFilter({
  schema: meshAdaptorSchema,
  create(spec, scope) {
    const entries = spec.serviceCanaries.map(({ filter, header }) => ({
      matches: compileRequestMatcher(filter, scope),
      edit: compileRequestHeaderEdit(header),
    }));
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        for (const { matches, edit } of entries) {
          if (!matches(request, ctx)) continue;
          edit(request.headers);
          break;
        }
        return '';
      },
    };
  },
});
