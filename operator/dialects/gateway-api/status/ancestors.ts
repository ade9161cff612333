// Finds the ancestors of each BackendTLSPolicy: our Gateways that accept a route to one of the Services that it targets.
// Links are counted, so a change costs one route, however many routes use the same Service.

import { type Mapping, mappingOf, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import type { RouteFacts } from '../compile/facts.ts';
import { gatewayGroup } from '../resources/shared.ts';
import type { RawObject } from '#operator/resources/object.ts';

export interface Ancestor {
  readonly ref: Mapping;
  readonly controller: string | undefined;
}

/**
 * A Service and a Gateway that routes to it, both as `namespace/name`. If the Gateway's controller is not the
 * operator's own, a space and the controller's name follow.
 */
type Link = readonly [service: string, gateway: string];

export class Ancestors {
  /** By route key. */
  private readonly links = new Map<string, readonly Link[]>();
  /** Service → Gateway → number of links. */
  private readonly gateways = new Map<string, Map<string, number>>();
  /** Policy key → Services. */
  private readonly targets = new Map<string, readonly string[]>();
  /** Service → policy keys. */
  private readonly policies = new Map<string, Set<string>>();

  /** References to the policy's Gateways, ordered by namespace and name. */
  of(policy: string): readonly Ancestor[] {
    const services = this.targets.get(policy) ?? [];
    const gateways = new Set(services.flatMap((service) => [...(this.gateways.get(service)?.keys() ?? [])]));
    return [...gateways].toSorted().map((gateway) => {
      const [key = '', controller] = gateway.split(' ');
      const [namespace, name] = key.split('/');
      return { ref: { group: gatewayGroup, kind: 'Gateway', namespace, name }, controller };
    });
  }

  setPolicy(key: string, policy: RawObject | undefined): void {
    for (const service of this.targets.get(key) ?? []) {
      const policies = this.policies.get(service);
      policies?.delete(key);
      if (policies?.size === 0) this.policies.delete(service);
    }
    this.targets.delete(key);
    if (policy === undefined) return;
    // Version v1alpha2 has a single `targetRef`.
    const { targetRef, targetRefs = [targetRef] } = policy.spec;
    const services = servicesIn(mappingsIn(targetRefs), policy.namespace);
    this.targets.set(key, services);
    for (const service of services) this.policies.set(service, (this.policies.get(service) ?? new Set()).add(key));
  }

  /** Adds to `dirty` the policies whose ancestors change. */
  setRoute(key: string, route: { object: RawObject; facts: RouteFacts } | undefined, dirty: Set<string>): void {
    const links = route === undefined ? [] : linksOf(route.object, route.facts);
    // Count the new links first, so that the count of an unchanged link never drops to zero.
    for (const link of links) this.count(link, 1, dirty);
    for (const link of this.links.get(key) ?? []) this.count(link, -1, dirty);
    if (links.length === 0) this.links.delete(key);
    else this.links.set(key, links);
  }

  private count([service, gateway]: Link, step: number, dirty: Set<string>): void {
    const counts = this.gateways.get(service) ?? new Map<string, number>();
    const before = counts.get(gateway) ?? 0;
    if (before + step === 0) counts.delete(gateway);
    else counts.set(gateway, before + step);
    if (counts.size === 0) this.gateways.delete(service);
    else this.gateways.set(service, counts);
    if (before === 0 || before + step === 0) for (const policy of this.policies.get(service) ?? []) dirty.add(policy);
  }
}

function linksOf({ spec, namespace }: RawObject, facts: RouteFacts): readonly Link[] {
  if (facts.refused !== undefined) return [];
  const parentRefs = mappingsIn(spec['parentRefs']);
  const accepting = facts.parents.filter(
    ({ index, refused }) => refused === undefined && parentRefs[index]?.['kind'] !== 'Service',
  );
  const gateways = new Set(
    accepting.map(({ index, gateway = nameOf(parentRefs[index] ?? {}, namespace), controller = '' }) =>
      `${gateway} ${controller}`.trim(),
    ),
  );
  const refs = mappingsIn(spec['rules']).flatMap((rule) => {
    const backends = mappingsIn(rule['backendRefs']);
    const filters = [rule, ...backends].flatMap((each) => mappingsIn(each['filters']));
    const called = filters.map((filter) => mappingOf(filter['requestMirror'] ?? filter['externalAuth']));
    return [...backends, ...called.map((filter) => mappingOf(filter['backendRef']))];
  });
  // A route without a grant must not show in the status of another namespace's policy.
  const permitted = (service: string): boolean =>
    facts.unresolved?.reason !== 'RefNotPermitted' || service.startsWith(`${namespace}/`);
  const services = servicesIn(refs, namespace).filter(permitted);
  return services.flatMap((service) => [...gateways].map((gateway): Link => [service, gateway]));
}

function servicesIn(refs: readonly Mapping[], namespace: string): readonly string[] {
  const services = refs.filter(({ name, kind }) => typeof name === 'string' && (kind ?? 'Service') === 'Service');
  return [...new Set(services.map((ref) => nameOf(ref, namespace)))];
}

function nameOf({ namespace, name }: Mapping, ownNamespace: string): string {
  return `${typeof namespace === 'string' ? namespace : ownNamespace}/${String(name)}`;
}
