// Gateways and their listeners as targets of GlobalFilters and BackendPolicies.

import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { find, objects } from '#operator/compile/engine/inputs.ts';
import { type Cover, coverOf } from '#operator/compile/pipelines/global-filters.ts';
import { targetKey, type TargetListener, type TargetState } from '#operator/compile/targets.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { missingSection, missingTarget } from '#operator/dialects/ingress/compile/policy-targets.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import type { ServedListener } from '../routes/attachment.ts';
import { isStrict, mayHave } from '#operator/compile/tenancy/hosts.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { parentOf } from '../claims.ts';
import { gatewayBehind } from './listener-sets.ts';
import { hostMatchOf } from '../hostnames.ts';
import { classOf } from './classes.ts';
import { gatewayStateCell } from './gateways.ts';
import { allSetListeners } from './set-summary.ts';
import { missingFilters } from '#operator/compile/pipelines/required-filters.ts';
import { namesRequiredBy, type Requirement } from '#operator/resources/required-filters.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { findGateway } from './port-settings.ts';

export function findGatewayTarget(
  read: Reader,
  { name, sectionName }: PolicyTarget,
  namespace: string,
): TargetState | null {
  const { controller: controllerName } = read.get(ingressOptions, '');
  const title = `Gateway ${namespace}/${name}`;
  const spec = find(read, 'Gateway', namespace, name)?.object?.spec;
  if (spec === undefined) return { controllerName, missing: missingTarget('Gateway', namespace, name) };
  if (classOf(read, spec.gatewayClassName).state === 'other') return null;
  const names = spec.listeners
    .filter(({ protocol }) => protocol === 'HTTP' || protocol === 'HTTPS')
    .map((listener) => listener.name);
  if (sectionName === undefined || names.includes(sectionName)) return { controllerName };
  return { controllerName, missing: missingSection(`${title} has no HTTP or HTTPS listener`, sectionName, names) };
}

/**
 * Returns the HTTP listeners that a target covers. With `tenancy: strict`, a tenant must not respond for the hosts of
 * other tenants. On shared ports, only the listeners whose exact hostname the tenant holds are then returned.
 */
export function gatewayListeners(
  read: Reader,
  { name, sectionName }: PolicyTarget,
  namespace: string,
): TargetListener[] {
  const state = read.get(gatewayStateCell, `${namespace}/${name}`);
  const gateway = find(read, 'Gateway', namespace, name);
  if (state === null || gateway === null) return [];
  const claimant = { object: gateway.source.origin, createdAt: gateway.object?.createdAt ?? '' };
  const isConfined =
    isStrict(read) && state.placement.kind === 'shared' && read.get(operatorNamespace, '') !== namespace;
  const isHeld = ({ hostname, parent }: ServedListener): boolean => {
    const match = hostMatchOf(hostname);
    return match?.kind === 'exact' && parent.startsWith('Gateway/') && mayHave(read, claimant, match);
  };
  const chosen =
    sectionName === undefined
      ? [...state.listeners, ...allSetListeners(read, `${namespace}/${name}`)]
      : state.listeners.filter(({ spec }) => spec.name === sectionName);
  return chosen
    .flatMap(({ served }) => served ?? [])
    .filter((served) => served.stream === undefined && (!isConfined || isHeld(served)));
}

/**
 * Returns the target keys of a listener's Gateway and of the listener itself. A ListenerSet's listener cannot be
 * targeted by name, so only the Gateway's key is returned for it.
 */
export function listenerTargets({ gateway, parent, name: sectionName }: ServedListener): string[] {
  const [namespace = '', name = ''] = gateway.split('/');
  const whole = { kind: 'Gateway', name } as const;
  const targets = parent.startsWith('Gateway/') ? [whole, { ...whole, sectionName }] : [whole];
  return targets.map((target) => targetKey(target, namespace));
}

export function listenerCover(read: Reader, listener: ServedListener): Cover {
  const { gateway, parent, name } = listener;
  const cover = coverOf(read, ...listenerTargets(listener));
  const names = namesRequiredBy(parent.startsWith('Gateway/') ? name : '', read.get(requirementsCell, gateway));
  if (names.length === 0) return cover;
  const [namespace = ''] = gateway.split('/');
  return [...cover, ...missingFilters(read, cover, { by: `listener ${name} of Gateway ${gateway}`, namespace, names })];
}

/** Routes read this cell, so that other edits of their Gateway do not compile them. Key: `namespace/name`. */
const requirementsCell: CellKind<readonly Requirement[]> = {
  name: 'gateway-requirements',
  level: levels.lookups,
  same: sameValue,
  compute: (gateway, read) => findGateway(read, gateway)?.object?.spec.requiredFilters ?? [],
};

/** What the Gateways and listeners that a route names add to its own filters. */
export function parentChecks(read: Reader, route: TypedObject): { restricts: boolean; through: string[] } | null {
  if (route.kind !== 'HTTPRoute' && route.kind !== 'GRPCRoute') return null;
  const checks = { restricts: false, through: [] as string[] };
  for (const reference of route.spec.parentRefs) {
    const key = parentOf(reference, route.namespace) ?? '';
    const parent = read.get(objects, key)?.object;
    const gateway = read.get(objects, `Gateway/${gatewayBehind(read, key)}`)?.object;
    if (gateway?.kind !== 'Gateway' || (parent?.kind !== 'Gateway' && parent?.kind !== 'ListenerSet')) continue;
    const listeners = parent.spec.listeners.filter(({ name }) => name === (reference.sectionName ?? name));
    const filters = listeners.flatMap((listener) => listener.filters?.requests ?? []);
    const sections = parent === gateway ? listeners.map(({ name }) => ({ sectionName: name })) : [];
    const targets = [{}, ...sections].map((one) =>
      targetKey({ kind: 'Gateway', name: gateway.name, ...one }, gateway.namespace),
    );
    const asksForCertificates =
      gateway.spec.tls?.frontend !== undefined && listeners.some(({ protocol }) => protocol === 'HTTPS');
    checks.restricts ||= asksForCertificates || filters.some(({ type }) => type === 'ExternalAuth');
    checks.through.push(
      ...coverOf(read, ...targets).map((one) => one.key),
      ...filters.flatMap((one) =>
        one.type === 'ExtensionRef' ? `${one.extensionRef.kind}/${parent.namespace}/${one.extensionRef.name}` : [],
      ),
    );
  }
  return checks;
}
