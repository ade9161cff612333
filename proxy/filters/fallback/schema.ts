import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { statusCode, text } from '#proxy/common/primitives/schema/fields.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { literalText, literalBody } from '#proxy/common/primitives/schema/syntax.ts';
import { headerMap } from '#proxy/toolkit/fields/header-schema.ts';

export const fallbackSchema = defineFilterSchema({
  kind: 'Fallback',
  description: 'Replaces the status and body of a response, for example after a server has failed.',
  spec: z.strictObject({
    mockCode: statusCode('Status code of the response.', 200),
    mockHeaders: headerMap('Headers to set. Other headers stay as they are.')
      .default({})
      .meta(literalText('respond with a ResponseBuilder')),
    mockBody: sourced(text('Body of the response.', 1_048_576))
      .default('')
      .meta(literalBody('respond with a ResponseBuilder')),
  }),
  results: ['fallback', 'responseNotFound'],
  answers: ['fallback'],
  role: 'adaptor',
  placement: () => ({
    replacesResponse: true,
    needsResponse: 'lead a `jumpIf` of a Proxy to it, or use a Mock or ErrorPages',
  }),
  neverPasses: () => true,
  access: harmless('mockCode', 'mockHeaders', 'mockBody'),
  withoutValue: (spec) => ({ spec: { ...spec, mockBody: '' }, effect: 'the response has no body' }),
  status: 'stable',
  untrusted: 'yes',
});
