// Spec fields for header names and values. Invalid ones are rejected when the object is applied.

import { z } from 'zod';
import { map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';

export const headerToken = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
// oxlint-disable-next-line no-control-regex -- not allowed in header values (RFC 9110 5.5)
export const controlCharacter = /[\0-\x08\x0a-\x1f\x7f]/;

export function headerName(description: string) {
  return requiredText(description).refine((name) => headerToken.test(name), {
    error: 'a header name, such as `X-User`',
  });
}

export function headerMap(description: string) {
  const value = text('Header value.', 8192).refine((entry) => !controlCharacter.test(entry), {
    error: 'a text without line breaks or other control characters',
  });
  return map(value, 64, description).superRefine((headers, ctx) => {
    for (const name of Object.keys(headers)) {
      if (headerToken.test(name)) continue;
      ctx.addIssue({ code: 'custom', path: [name], message: 'a valid header name, such as `X-User`' });
    }
  });
}

export type HeaderMap = z.infer<ReturnType<typeof headerMap>>;
