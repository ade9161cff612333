// Fallback: replaces status, body and some headers of the current response.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { replaceResponseBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { headerPairs, setHeaders } from '#proxy/toolkit/fields/header-edit.ts';
import { setDefaultContentType } from '#proxy/toolkit/fields/text-type.ts';
import { fallbackSchema } from './schema.ts';

export const fallback = defineFilter({
  schema: fallbackSchema,
  create({ mockCode, mockHeaders, mockBody }, scope) {
    const headers = headerPairs(mockHeaders);
    const body = scope.bytes(mockBody);
    return {
      handle(ctx) {
        const { response } = ctx;
        if (response === null) return 'responseNotFound';
        // Set first, because a 101 would keep its tunnel.
        response.status = 200;
        replaceResponseBody(response, body);
        response.status = mockCode;
        response.reason = '';
        setHeaders(response.headers, headers);
        setDefaultContentType(response.headers, body);
        return 'fallback';
      },
    };
  },
});
