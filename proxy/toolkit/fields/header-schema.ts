// Spec fields for header names and values. Invalid ones are rejected when the object is applied.

import { z } from 'zod';
import type { ValueFinding } from '#proxy/common/contract/filter-schema.ts';
import { map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { plainName } from '#proxy/common/primitives/schema/syntax.ts';

export const headerToken = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
// oxlint-disable-next-line no-control-regex -- not allowed in header values (RFC 9110 5.5)
export const controlCharacter = /[\0-\x08\x0a-\x1f\x7f]/;

export function headerName(description: string) {
  return requiredText(description)
    .refine((name) => headerToken.test(name), {
      error: 'a header name, such as `X-User`',
    })
    .meta(plainName);
}

/** A header name in which `*` is a wildcard. */
export function headerPattern(description: string) {
  return headerName(description).meta({ syntax: undefined });
}

const headerValue = text('Header value.', 8192).refine((entry) => !controlCharacter.test(entry), {
  error: 'a text without line breaks or other control characters',
});

export function headerMap(description: string) {
  return byHeaderName(headerValue, description);
}

/**
 * A header map whose values may use `valueFrom`, for example for an upstream's API key. Read it with `credentialTexts`.
 */
export function sourcedHeaderMap(description: string) {
  return byHeaderName(sourced(headerValue, { secrets: true }), description);
}

/** A `checkValue` for fields that `credentialText` reads. */
export function checkOneLine(base64: string): ValueFinding[] {
  const line = fileText(Buffer.from(base64, 'base64')).trim();
  return line === '' || controlCharacter.test(line)
    ? [['is empty or has several lines; expected one line of text']]
    : [];
}

export function byHeaderName<T extends z.ZodType>(value: T, description: string) {
  return map(value, 64, description).superRefine((headers, ctx) => {
    for (const name of Object.keys(headers)) {
      if (headerToken.test(name)) continue;
      ctx.addIssue({ code: 'custom', path: [name], message: 'a valid header name, such as `X-User`' });
    }
  });
}

export type HeaderMap = z.infer<ReturnType<typeof headerMap>>;
