// The kind AIGatewayController, and the rules that concern several of its fields.

import { z } from 'zod';
import { defaultClassName } from '#operator/resources/class-name.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { policySchema } from '#operator/resources/pipeline/resilience.ts';
import {
  type FieldPath,
  type Finding,
  invalidField,
  isError,
  type Reading,
} from '#operator/resources/validation/finding.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { list, map, text } from '#proxy/common/primitives/schema/fields.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { aiControllerFields } from '#proxy/filters/schemas.ts';

const controllerSchema = z.strictObject({
  className: text('Class of the gateway that uses it.', 253).default(defaultClassName),
  ...aiControllerFields,
  // `egctl ai enable` creates a controller without providers, and `egctl ai edit` then adds them.
  providers: list(
    aiControllerFields.providers.element,
    64,
    'The servers of models. Without any, pipelines answer 503.',
  ).default([]),
  resilience: list(policySchema, 64, 'Policies that providers can name, as in a Pipeline.').default([]),
  middlewares: list(
    map(z.unknown().meta({ description: 'Any value.' }), 8, 'A middleware.').meta({ secret: true }),
    32,
    "Refused, because Easegress's semantic cache is not supported.",
  ).default([]),
});

export type ControllerSpec = z.infer<typeof controllerSchema>;

export const controllerKind = {
  kind: 'AIGatewayController',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'aigatewaycontrollers',
  singular: 'aigatewaycontroller',
  shortNames: ['egai'],
  body: 'spec',
  optional: 'pipelines with an AIGatewayProxy are refused',
  feature: 'aiGateway',
  status: 'conditions',
  description: 'The providers, models and consumers that AIGatewayProxy filters serve.',
  schema: controllerSchema,
  columns: [],
} as const satisfies ResourceKind;

/**
 * Stands in for an invalid controller, so that its pipelines answer 503. If it were dropped instead, they would fall
 * back to another controller, which admits other consumers.
 */
const invalidController: ControllerSpec = {
  className: '',
  providers: [],
  models: [],
  identityClaim: '',
  resilience: [],
  middlewares: [],
};

/** Whether the spec is the stand-in for an invalid controller. A valid controller may lack providers too. */
export function isInvalid({ className, providers }: ControllerSpec): boolean {
  return className === invalidController.className && providers.length === 0;
}

export function readController(configured: Mapping): Reading<ControllerSpec> {
  const { value, findings: found } = readFields(controllerSchema, configured, { at: ['spec'] });
  const findings = [...found, ...(value === null ? [] : faultsOf(value))];
  return { value: findings.some(isError) ? invalidController : value, findings };
}

export function providerFault({ providers }: ControllerSpec, name: string): string {
  const names = providers.map((provider) => provider.name);
  return names.includes(name)
    ? ''
    : `there is no provider ${JSON.stringify(name)}; expected one of ${someOf(names, 8).join(', ')}`;
}

function* faultsOf(spec: ControllerSpec): Generator<Finding> {
  const fault = (path: FieldPath, message: string): Finding => invalidField(['spec', ...path], message);
  if (spec.middlewares.length > 0)
    yield fault(['middlewares'], 'the only middleware, SemanticCache, is not supported; remove `middlewares`');
  for (const field of ['providers', 'models', 'consumers', 'resilience'] as const) {
    const names = (spec[field] ?? []).map(({ name }) => name);
    const index = names.findIndex((name, at) => names.indexOf(name) < at);
    if (index !== -1)
      yield fault(
        [field, index, 'name'],
        `an earlier entry is also called ${JSON.stringify(names[index])}; rename one of them`,
      );
  }
  for (const [index, { providerType, baseURL, endpoint }] of spec.providers.entries()) {
    if (providerType === 'azure' && (baseURL ?? endpoint) === undefined)
      yield fault(['providers', index], 'Azure has no default URL; set `endpoint` or `baseURL`');
  }
  for (const [index, model] of spec.models.entries()) {
    for (const field of ['targets', 'fallback'] as const) {
      for (const [at, { provider }] of model[field].entries()) {
        const message = providerFault(spec, provider);
        if (message !== '') yield fault(['models', index, field, at, 'provider'], message);
      }
    }
  }
}
