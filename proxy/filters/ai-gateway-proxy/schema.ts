import { z } from 'zod';
import { list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { plannedFilter } from '#proxy/toolkit/fields/planned-filter.ts';

export const aiGatewayProxySchema = plannedFilter({
  kind: 'AIGatewayProxy',
  description: 'Sends requests to a provider of language models.',
  instead: '`Proxy`, and set the API key of the provider with `RequestAdaptor`',
  results: [
    'internalError',
    'clientError',
    'serverError',
    'failureCodeError',
    'providerError',
    'middlewareError',
    'noAIGatewayControllerError',
  ],
  spec: z.strictObject({
    providerName: requiredText('Provider.'),
    middlewares: list(text('Middleware.'), 32, 'What runs before it.').default([]),
  }),
});
