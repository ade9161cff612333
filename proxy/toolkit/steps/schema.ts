// The fields that make a node of a flow a step. operator/compile/pipelines/steps.ts checks how they fit together.

import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { stepLimits, stepMethods, stepResults } from '#proxy/common/contract/units/flow.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { integer, list, map, requiredText, statusCode, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourcedOrList } from '#proxy/common/primitives/schema/sourced-text.ts';
import { onlyTemplates, onlyTemplatesInParameter } from '#proxy/common/primitives/schema/syntax.ts';
import { checkOneLine, headerName, sourcedHeaderMap } from '#proxy/toolkit/fields/header-schema.ts';

const parameter = sourcedOrList(
  text('A template, a list of templates, or a `valueFrom`.', 2048),
  stepLimits.listedValues,
);

const request = z.strictObject({
  method: z.enum(stepMethods).meta({ description: 'Method of the request.' }).default('GET'),
  path: requiredText('Template of the path, such as `/users/{{ .params.id }}`. Values are escaped.', 2048).meta(
    onlyTemplates,
  ),
  query: map(parameter, 64, 'Query parameters. Names and values are escaped.')
    .optional()
    .meta(onlyTemplatesInParameter),
  form: map(parameter, 64, 'Fields of a URL-encoded form, which is sent instead of `body`.')
    .meta({ guesses: ['formData', 'formParams', 'urlencoded'] })
    .optional()
    .meta(onlyTemplatesInParameter),
  headers: sourcedHeaderMap('Headers to set. Each value is a template, or a `valueFrom`.')
    .optional()
    .meta(onlyTemplates),
  copyHeaders: list(headerName('A header name.'), 64, "Headers to copy from the client's request.").optional(),
  body: z
    .unknown()
    .meta({ description: 'Any value, which is sent as JSON. Its strings are templates.', secret: 'byName' })
    .optional(),
});

const each = z.strictObject({
  in: requiredText('Expression that gives the list, without braces, such as `.responses.order.JSONBody.lines`.', 2048),
  limit: integer('A longer list gives the result `buildErr`.', 1, stepLimits.calls).default(100),
  concurrency: integer('Calls that run at the same time.', 1, stepLimits.concurrency).default(1),
});

export const stepFields = {
  request: request
    .meta({ description: 'Makes the node a step: its filter, a Proxy or a Function, sends this request.' })
    .optional(),
  if: requiredText('Expression without braces that gives true or false. If it is false, the step is skipped.', 2048)
    .meta({ restricts: true, guesses: ['when', 'condition', 'onlyIf', 'runIf', 'unless', 'skipIf'] })
    .optional(),
  reuse: durationField('How long each thread uses a successful response again, for all clients. For service tokens.')
    .meta({ guesses: ['cache', 'cacheFor', 'ttl'] })
    .optional(),
  each: each
    .meta({ description: 'Repeats the step for the items of a list, which templates read as `.item` and `.index`.' })
    .optional(),
  accept: list(
    statusCode('A status.', 200),
    32,
    'Statuses that count as success for the step, besides 2xx.',
  ).optional(),
};

/** Describes a step like a kind of filter, so that its `valueFrom` references are resolved in the same way. */
export const stepSchema = defineFilterSchema({
  kind: 'step',
  description: 'Builds a request, and has a Proxy or a Function send it.',
  spec: z.object(stepFields),
  results: stepResults,
  role: 'forwarder',
  status: 'stable',
  untrusted: 'yes',
  checkValue: (_spec, _field, base64) => checkOneLine(base64),
});
