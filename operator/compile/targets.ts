// Handles the `targetRefs` by which GlobalFilters and BackendPolicies attach themselves to other objects. The dialects
// look the targets up. This file decides which namespace may target what, and builds the entries of `status.ancestors`.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { type PolicyTarget, targetGroups, type TargetKind } from '#operator/resources/policy-target.ts';
import type { Hook, InputKind, Reader } from './engine/graph.ts';
import type { Group } from './engine/group.ts';
import { watchedNamespaces } from './engine/inputs.ts';
import { fleetInput } from './listeners/fleet.ts';
import { operatorNamespace, tenancyInput } from './tenancy/options.ts';
import { classFilterKinds } from '#operator/resources/enabled-kinds.ts';
import { classNamespaceOf } from '#operator/resources/pipeline/global-filter.ts';

/** The result of looking up a target. If the target was not found, `missing` has the message for the user. */
export interface TargetState {
  readonly controllerName: string;
  readonly missing?: Statement;
}

export interface TargetListener {
  /** Name of the listener unit. */
  readonly unit: string;
  /** A name such as `a.io` or `*.a.io`, or `` for any host. */
  readonly hostname: string;
}

/** In both functions, `namespace` is that of the object with the `targetRefs`. */
interface TargetLookup {
  readonly kind: TargetKind;
  /** Returns null for a target of another controller. */
  find(read: Reader, target: PolicyTarget, namespace: string): TargetState | null;
  /** Returns the listeners on which the target receives requests, including requests that match none of its routes. */
  listeners?(read: Reader, target: PolicyTarget, namespace: string): readonly TargetListener[];
  /** Returns the hostnames of an Ingress or route, in the form of TargetListener. Those that lead to `service` come first. */
  hostnames?(read: Reader, route: Origin, service: string | undefined): readonly string[];
}

export const targetLookups: Hook<TargetLookup> = { name: 'target-lookups' };

export function targetKey({ kind, name, sectionName = '' }: Omit<PolicyTarget, 'index'>, namespace: string): string {
  return kind === 'IngressClass' ? `${kind}//${name}` : `${kind}/${namespace}/${name}/${sectionName}`;
}

/**
 * The names of the policies, protections and meshes that concern an object or a host, by the object key or the group of
 * the host. Most have none, and then this one input stands for all further lookups. A flag for the whole cluster would
 * need less memory, but the first policy would then compile every route again.
 */
export const attachments: InputKind<Group<string> | null> = {
  name: 'attachments',
  level: 0,
  absent: null,
  isSignal: true,
};

/** Whether the target with this key is a class, a Gateway or a listener, and so covers the backends of many owners. */
export function isGeneralTarget(key: string): boolean {
  return key.startsWith('IngressClass/') || key.startsWith('Gateway/');
}

/** Whether objects of the namespace may attach themselves to the target with this key. */
export function mayTarget(read: Reader, key: string, namespace: string): boolean {
  return !key.startsWith('IngressClass/') || classOwner(read, namespace) === namespace;
}

/** The namespace that may target an IngressClass. In a folder without tenants, every namespace may. */
export function classOwner(read: Reader, asking: string): string {
  const hasTenants = read.get(fleetInput, '') !== null || read.get(tenancyInput, '') === 'strict';
  return read.get(operatorNamespace, '') || (hasTenants ? classNamespaceOf() : asking);
}

/**
 * The operator reads the policies of its own namespace even if that namespace is not watched, but not the Gateways and
 * routes there. Such a target may exist and belong to another gateway, so it must not be reported as missing.
 */
function isUnreadTarget(read: Reader, { kind }: PolicyTarget, namespace: string): boolean {
  if (kind === 'IngressClass' || classFilterKinds.has(kind)) return false;
  const watched = read.get(watchedNamespaces, '');
  return watched.length > 0 && !watched.includes(namespace);
}

export interface TargetVerdict {
  readonly reason: 'Accepted' | 'Conflicted' | 'Invalid' | 'TargetNotFound';
  readonly message: string;
}

/** The verdict on one target, for `status.ancestors`. */
export interface Ancestor extends TargetVerdict {
  readonly ancestorRef: Readonly<Record<string, string>>;
  readonly controllerName: string;
}

/**
 * Resolves `targetRefs`, and calls `judge` for each target that exists and is allowed. Targets of other controllers are
 * skipped.
 */
export function judgeTargets(
  read: Reader,
  origin: Origin,
  targets: readonly PolicyTarget[],
  judge: (target: PolicyTarget) => TargetVerdict,
): { readonly ancestors: Ancestor[]; readonly diagnostics: Diagnostic[] } {
  const { namespace } = origin;
  const diagnostics: Diagnostic[] = [];
  const verdictOf = (target: PolicyTarget, { missing }: TargetState): TargetVerdict => {
    const path = `spec.targetRefs[${target.index}]`;
    if (missing !== undefined) {
      diagnostics.push(diagnostic('TargetNotFound', origin, `${path}.name`, missing));
      return { reason: 'TargetNotFound', message: missing.message };
    }
    if (mayTarget(read, targetKey(target, namespace), namespace)) return judge(target);
    const message = `only the operator's namespace may target IngressClass ${target.name}, so no Ingress is covered; move this object to ${classOwner(read, namespace)}`;
    diagnostics.push(diagnostic('TargetNotAllowed', origin, `${path}.kind`, message));
    return { reason: 'Invalid', message };
  };
  const ancestors = targets.flatMap((target): Ancestor[] => {
    const { kind, name, sectionName } = target;
    if (isUnreadTarget(read, target, namespace)) return [];
    const lookup = read.provided(targetLookups).find((each) => each.kind === kind);
    const found = lookup?.find(read, target, namespace) ?? null;
    if (found === null) return [];
    const ancestorRef = {
      group: targetGroups[kind],
      kind,
      name,
      ...(sectionName !== undefined && { sectionName }),
      ...(kind !== 'IngressClass' && { namespace }),
    };
    return [{ ancestorRef, controllerName: found.controllerName, ...verdictOf(target, found) }];
  });
  return { ancestors, diagnostics };
}
