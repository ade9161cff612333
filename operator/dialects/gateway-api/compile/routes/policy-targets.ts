// HTTPRoutes and GRPCRoutes as targets of BackendPolicies, and the policies that apply to a backend of a rule.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { serviceTargets, targetsWithPolicies } from '#operator/compile/backend-policies/merge.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { targetKey, type TargetState } from '#operator/compile/targets.ts';
import type { ServiceReference } from '#operator/compile/tenancy/references.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { missingSection, missingTarget } from '#operator/dialects/ingress/compile/policy-targets.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import { isService } from '../../resources/shared.ts';
import { attachmentCell } from './attach.ts';

export function findRoute(read: Reader, target: PolicyTarget, namespace: string): TargetState | null {
  const { controller: controllerName } = read.get(ingressOptions, '');
  const { name, sectionName } = target;
  const kind = routeKindOf(target);
  const spec = find(read, kind, namespace, name)?.object?.spec;
  if (spec === undefined) return { controllerName, missing: missingTarget(kind, namespace, name) };
  const { parents } = read.get(attachmentCell, `${kind}/${namespace}/${name}`);
  if (parents.length === 0 && !spec.parentRefs.some(isService)) return null;
  const names = spec.rules.flatMap((rule) => rule.name ?? []);
  if (sectionName === undefined || names.includes(sectionName)) return { controllerName };
  return { controllerName, missing: missingSection(`${kind} ${namespace}/${name} has no rule`, sectionName, names) };
}

export function routeHostnames(read: Reader, { kind, namespace, name }: Origin): string[] {
  return read.get(attachmentCell, `${kind}/${namespace}/${name}`).listeners.flatMap(({ hostnames }) => hostnames);
}

/**
 * Returns the keys of a backend's targets that have policies, from the least to the most specific. The caller puts the
 * keys of the Gateway and the listener in front.
 */
export function ruleTargets(
  read: Reader,
  route: Origin,
  ruleName: string | undefined,
  services: readonly ServiceReference[],
): string[] {
  const whole = { kind: routeKindOf(route), name: route.name };
  return targetsWithPolicies(read, [
    ...services.flatMap((service) => serviceTargets(read, service, route.namespace)),
    ...[whole, { ...whole, sectionName: ruleName }].map((target) => targetKey(target, route.namespace)),
  ]);
}

function routeKindOf({ kind }: { readonly kind: string }): 'HTTPRoute' | 'GRPCRoute' {
  return kind === 'GRPCRoute' ? kind : 'HTTPRoute';
}
