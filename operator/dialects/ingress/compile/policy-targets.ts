// Looks up IngressClasses, Ingresses and Services for `targetRefs`, and finds the BackendPolicies that apply to a
// backend of an Ingress.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { BackendScope } from '#operator/compile/backend-policies/apply.ts';
import { serviceTargets, targetsWithPolicies } from '#operator/compile/backend-policies/merge.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { targetKey, type TargetListener, type TargetState } from '#operator/compile/targets.ts';
import { type ServiceReference, notFound } from '#operator/compile/tenancy/references.ts';
import type { SettingName } from '#operator/resources/backend-policy.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import type { Statement } from '#proxy/common/contract/diagnostics.ts';
import type { IngressSpec } from '../resources/ingress.ts';
import { classOfIngress, servedCell } from './class.ts';
import { ingressPortCell } from './listeners.ts';
import { ingressOptions } from './options.ts';

/** Returns the listeners of any IngressClass, because all classes share the HTTP and HTTPS ports of Ingresses. */
export function classListeners(read: Reader): TargetListener[] {
  return ['http', 'https']
    .flatMap((port) => read.get(ingressPortCell, port) ?? [])
    .map((unit) => ({ unit, hostname: '' }));
}

export function findIngress(read: Reader, { name }: PolicyTarget, namespace: string): TargetState | null {
  const { controller: controllerName } = read.get(ingressOptions, '');
  if (find(read, 'Ingress', namespace, name) === null)
    return { controllerName, missing: missingTarget('Ingress', namespace, name) };
  return read.get(servedCell, `Ingress/${namespace}/${name}`).served ? { controllerName } : null;
}

export function ingressHostnames(read: Reader, { namespace, name }: Origin, service: string | undefined): string[] {
  const rules = find(read, 'Ingress', namespace, name)?.object?.spec.rules ?? [];
  const leading = rules.filter(({ paths }) =>
    paths.some(({ backend }) => 'port' in backend && backend.name === service),
  );
  return (leading.length > 0 ? leading : rules).map(({ host }) => host);
}

export function findService(read: Reader, { name, sectionName }: PolicyTarget, namespace: string): TargetState {
  const { controller: controllerName } = read.get(ingressOptions, '');
  const spec = find(read, 'Service', namespace, name)?.object?.spec;
  if (spec === undefined) return { controllerName, missing: missingTarget('Service', namespace, name) };
  const names = spec.ports.map((port) => port.name).filter((text) => text !== '');
  if (sectionName === undefined || names.includes(sectionName)) return { controllerName };
  const { message } = missingSection(`Service ${namespace}/${name} has no port`, sectionName, names);
  const facts = { related: `Service/${namespace}/${name}`, missingPort: sectionName };
  return { controllerName, missing: { message, facts } };
}

export function missingTarget(kind: string, namespace: string, name: string): Statement {
  const remedy = `correct the name, or move this object to the ${kind}'s namespace`;
  return notFound(`${kind}/${namespace}/${name}`, { remedy });
}

/** `lack` begins the message, as in `Service shop/cart has no port`. */
export function missingSection(lack: string, sectionName: string, names: readonly string[]): Statement {
  return {
    message: `${lack} ${sectionName}; correct \`sectionName\` (it has ${someOf(names, 8).join(', ') || 'none'})`,
  };
}

interface IngressBackendUse {
  readonly origin: Origin;
  readonly spec: IngressSpec;
  readonly target: { readonly service?: ServiceReference; readonly alias?: ServiceReference };
  /** The fields of the pool that annotations of ingress-nginx set. */
  readonly annotated?: Readonly<Record<string, unknown>>;
  /** The pool's settings that the Ingress's annotations have turned on or off. */
  readonly decided?: readonly SettingName[];
  /** The canary Ingress whose backend this is. */
  readonly canary?: Origin | undefined;
}

export function ingressScope(read: Reader, use: IngressBackendUse): BackendScope {
  const { origin, spec, target, canary = origin } = use;
  const { namespace } = origin;
  const targets = targetsWithPolicies(read, [
    targetKey({ kind: 'IngressClass', name: classOfIngress(read, spec) }, ''),
    ...[target.service, target.alias].flatMap((service) => (service ? serviceTargets(read, service, namespace) : [])),
    ...[origin, canary].map(({ name }) => targetKey({ kind: 'Ingress', name }, namespace)),
  ]);
  return { targets, ...ingressPrecedence(use) };
}

/** Which settings of a backend policies may override. `easegress convert` keeps these rules in the pools that it writes. */
export function ingressPrecedence({
  spec,
  annotated = {},
  decided = [],
}: Pick<IngressBackendUse, 'spec' | 'annotated' | 'decided'>): Required<
  Pick<BackendScope, 'defaults' | 'ignored' | 'hasOwnTimeout'>
> {
  const defaults: SettingName[] = ['failureCodes'];
  // No annotation can set 0s. That is the default of `backend-protocol: GRPC`.
  const hasOwnTimeout = spec.settings.timeout !== '' || (annotated['timeout'] ?? '0s') !== '0s';
  if (!hasOwnTimeout) defaults.push('timeout');
  // The class `nginx` buffers requests by default, which a policy may override unless an annotation has decided it.
  if (!decided.includes('bufferRequests')) defaults.push('bufferRequests');
  return { defaults, ignored: decided, hasOwnTimeout };
}
