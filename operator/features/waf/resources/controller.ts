// The kind WAFController, with the fields that it has in Easegress.

import { z } from 'zod';
import { defaultClassName } from '#operator/resources/class-name.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { invalidField, isError, type Reading } from '#operator/resources/validation/finding.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { flag, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { wafRuleFields } from '#proxy/filters/schemas.ts';

const ruleGroup = z.strictObject({
  name: requiredText('Its name in `ruleGroup`.', 253),
  loadOwaspCrs: flag('The same as in `rules`.').default(false),
  rules: z.strictObject(wafRuleFields).meta({ description: 'Its rules.', protects: true }).default({}),
});

const controllerSchema = z.strictObject({
  className: text('Class of the gateway that uses it.', 253).default(defaultClassName),
  ruleGroups: list(ruleGroup, 256, 'Rule groups.').min(1),
});

export type ControllerSpec = z.infer<typeof controllerSchema>;

export const controllerKind = {
  kind: 'WAFController',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'wafcontrollers',
  singular: 'wafcontroller',
  shortNames: ['egwaf'],
  body: 'spec',
  optional: 'pipelines whose WAF names a rule group are refused',
  feature: 'waf',
  status: 'conditions',
  description: 'Rule groups that WAF filters share.',
  schema: controllerSchema,
  columns: [],
} as const satisfies ResourceKind;

/**
 * An invalid controller is kept, without groups, so that its filters answer 503 instead of using another controller's
 * rules.
 */
export function readController(configured: Mapping): Reading<ControllerSpec> {
  const { value, findings: found } = readFields(controllerSchema, configured, { at: ['spec'] });
  const faults = (value?.ruleGroups ?? []).flatMap(({ name }, index, all) =>
    all.findIndex((group) => group.name === name) < index
      ? invalidField(
          ['spec', 'ruleGroups', index, 'name'],
          `an earlier group is also called ${JSON.stringify(name)}; rename one of them`,
        )
      : [],
  );
  const findings = [...found, ...faults];
  return { value: findings.some(isError) ? { className: '', ruleGroups: [] } : value, findings };
}
