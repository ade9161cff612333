// A Consumer's `budget` and `models` only apply in an AIGatewayController with `consumerSelector`. Compile warns if no
// controller of the namespace has that field. `validate` also follows each route (commands/input/consumer-warnings.ts).

import { type CellKind, type InputKind, levels } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ConsumerContent } from '#proxy/common/contract/units/consumers-unit.ts';

/** The names of AIGatewayControllers. Key: the namespace. */
export const aiControllers: InputKind<Group<string> | null> = { name: 'consumer-controllers', level: 0, absent: null };

/** `namespace/name` of a controller that serves the namespace, if none selects Consumers; else ``. Key: the namespace. */
export const ignoringControllerCell: CellKind<string> = {
  name: 'consumer-ignoring-controller',
  level: levels.lookups,
  same: Object.is,
  compute(own, read) {
    const namespace = read.get(aiControllers, own) === null ? read.get(operatorNamespace, '') : own;
    const names = Array.from(read.get(aiControllers, namespace)?.entries() ?? [], ([, name]) => name);
    const specs = names.map((name) => find(read, 'AIGatewayController', namespace, name)?.object?.spec);
    // A controller with errors has no providers, and its selector is unknown.
    const maySelect = specs.some((spec) => !spec?.providers.length || spec.consumerSelector !== undefined);
    return maySelect || names.length === 0 ? '' : `${namespace}/${names[0]}`;
  },
};

/** A warning for each limit of a Consumer of `namespace`. `controller` is `namespace/name`, and lacks the selector. */
export function ignoredLimits(consumer: ConsumerContent, namespace: string, controller: string): Diagnostic[] {
  const { name, tokens, usd, models, disabled } = consumer;
  const remedy = controller.startsWith(`${namespace}/`)
    ? 'give the controller a `consumerSelector` that selects this Consumer'
    : `use a controller in namespace ${namespace} whose \`consumerSelector\` selects this Consumer`;
  const warn = (field: string, effect: string): Diagnostic => {
    const message = `AIGatewayController ${controller} has no \`consumerSelector\`, so ${effect}; ${remedy}`;
    return diagnostic('ConsumerLimitIgnored', { kind: 'Consumer', namespace, name }, `spec.${field}`, message);
  };
  if (disabled === true) return [];
  return [
    ...(Object.keys({ ...tokens, ...usd }).length > 0
      ? [warn('budget', 'it neither counts nor enforces this budget')]
      : []),
    ...(models?.includes('*') === false ? [warn('models', 'it does not restrict this Consumer to these models')] : []),
  ];
}
