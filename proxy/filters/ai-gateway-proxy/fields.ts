// The fields of an AIGatewayController. They live here because compile copies them into each AIGatewayProxy that uses it.

import { z } from 'zod';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { clientCredential, integer, list, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { overriddenBy, needsValue } from '#proxy/common/primitives/schema/dependency.ts';
import { literalText, literalValue } from '#proxy/common/primitives/schema/syntax.ts';
import { sourcedHeaderMap } from '#proxy/toolkit/fields/header-schema.ts';
import {
  consumerSelector,
  identityClaim,
  modelAccessFields,
  onlyTrailingStar,
} from '#proxy/toolkit/consumers/schema.ts';
import { mtlsSchema } from '#proxy/toolkit/pools/mtls-schema.ts';
import { isServerUrl, poolSchema } from '#proxy/toolkit/pools/pool-schema.ts';
import { providerTypes } from './providers/presets.ts';

const name = (description: string) =>
  requiredText(description, 63).refine((value) => /^[\w.@~-]+$/.test(value), { error: 'letters, digits and `-_.@~`' });
const restricts = { protects: true, restricts: true };

const providerSchema = z.strictObject({
  name: name('Name of the provider.'),
  providerType: z.enum(providerTypes).meta({
    description: 'Sets the default URL, the header of the key and the formats. `openai` also fits llama.cpp and vLLM.',
  }),
  baseURL: requiredText('URL that an SDK would be given, such as `http://llm:8000/v1`.', 2048)
    .refine((url) => /^https?:[^?#@]+$/i.test(url) && isServerUrl(url), {
      error: 'an http or https URL without a query or a login',
    })
    .optional(),
  service: poolSchema.shape.service,
  apiKey: sourced(requiredText('Key of the provider.', 8192).meta({ secret: true })).optional(),
  headers: sourcedHeaderMap('Further headers for the provider.')
    .meta({ secret: true })
    .optional()
    .meta(literalText('write a fixed value, or use `valueFrom`')),
  formats: list(
    z.enum(['openai', 'anthropic']).meta({ description: 'A format.' }),
    2,
    'Replaces the formats of the type.',
  )
    .min(1)
    .optional(),
  endpoint: requiredText('For Azure: the host of the resource, instead of `baseURL`.', 253)
    .refine((value) => /^(?:https:\/\/)?[a-zA-Z][a-zA-Z\d.-]*[a-zA-Z]\/?$/.test(value), {
      error: 'a host such as `shop.openai.azure.com`',
    })
    .optional()
    .meta(overriddenBy(['baseURL'])),
  deploymentID: name('For Azure: the deployment. Without it, the model selects one.')
    .optional()
    .meta(needsValue('providerType', ['azure'])),
  apiVersion: name('For Azure with `deploymentID`: the version of the API. Default: 2024-10-21.')
    .optional()
    .meta(needsValue('providerType', ['azure'])),
  timeout: durationField('Time until a response starts.').default('10m'),
  idleTimeout: durationField('How long the provider may be silent.').default('10m'),
  maxConcurrentRequests: poolSchema.shape.maxConcurrentRequests,
  retryPolicy: text('Name of a `Retry` policy in `resilience`. It applies before the next target is tried.').optional(),
  circuitBreakerPolicy: text('Name of a `CircuitBreaker` policy in `resilience`.').optional(),
});

const dollars = (what: string) =>
  z
    .number()
    .min(0)
    .max(1_000_000)
    .meta({ description: `US dollars for a million ${what}.` });

/** The gateway itself acts on `model` and `stream`. */
const areEditable = (names: readonly string[]): boolean => !names.some((field) => /^(?:model|stream)$/i.test(field));
const editable = { error: 'fields other than `model` and `stream`' };

const fallbackSchema = z.strictObject({
  provider: name('Name of an entry in `providers`.'),
  model: requiredText("The provider's name for the model. Default: the name that the client sent.", 256).optional(),
  setFields: map(
    z.unknown().meta({ description: 'Any value.' }),
    64,
    'Top-level fields to set in each request, after translation.',
  )
    .refine((fields) => areEditable(Object.keys(fields)), editable)
    .optional(),
  removeFields: list(
    requiredText('A name.', 256),
    64,
    'Top-level fields to remove from each request, after translation.',
  )
    .refine(areEditable, editable)
    .optional(),
  price: z
    .strictObject({
      input: dollars('input tokens'),
      output: dollars('output tokens'),
      cacheRead: dollars("tokens from the provider's cache, if not as `input`").optional(),
      cacheWrite: dollars('tokens that are written to it, if not as `input`').optional(),
    })
    .meta({ description: 'For the estimated cost. Default: the list price, if it is known.' })
    .optional(),
});

const modelSchema = z.strictObject({
  name: requiredText('What clients send as `model`. A trailing `*` matches any rest.', 256).meta(onlyTrailingStar),
  targets: list(
    fallbackSchema.extend({ weight: integer('Its share of the requests.', 1, 1_000_000).default(1) }),
    16,
    'A request goes to one of these, and to the others if that fails.',
  ).min(1),
  fallback: list(fallbackSchema, 16, 'Tried in this order when all `targets` have failed.').default([]),
});

const consumerSchema = z.strictObject({
  name: name('Name in metrics and logs. Its budget stays with this name.'),
  keys: list(
    sourced(requiredText('A key.', 8192).meta(clientCredential)),
    16,
    'Keys that it sends as a bearer token, or in `X-Api-Key` or `Api-Key`.',
  ).default([]),
  identities: list(
    requiredText('A user name, or a value of `identityClaim`.', 512),
    1024,
    "Who it is according to a Validator. Only counts in pipelines of the controller's namespace.",
  )
    .default([])
    .meta(literalValue('list each identity')),
  ...modelAccessFields,
});

export const aiControllerFields = {
  providers: list(providerSchema, 64, 'The servers of models.').min(1),
  models: list(modelSchema, 256, 'The names that clients may ask for.').default([]),
  consumers: list(consumerSchema, 1000, 'Who may call. Without this field and `consumerSelector`, everyone may.')
    .meta(restricts)
    .optional(),
  consumerSelector: consumerSelector('The Consumers of its namespace that may call. `{}` selects all.'),
  identityClaim,
  mtls: mtlsSchema.meta({ description: 'TLS to all providers, such as your own CA.', protects: true }).optional(),
};

export type ProviderSpec = z.infer<typeof providerSchema>;
export type TargetSpec = z.infer<typeof fallbackSchema> & { readonly weight?: number };
export type ModelSpec = z.infer<typeof modelSchema>;
