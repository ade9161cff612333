// Which policy applies where. In Envoy Gateway only the most specific policy of a kind applies to a request, unless it has
// a `mergeType`: a rule's policy replaces the route's, which replaces the listener's, which replaces the Gateway's.

import { targetsOf } from '#operator/dialects/foreign/resources/policies.ts';
import { selects } from '#operator/resources/builtin/label-selector.ts';
import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Converted } from './sections.ts';

/** One policy on one of its targets. */
export interface Attachment {
  readonly policy: Converted;
  readonly target: ObjectKey;
  /** The name of a listener or rule. Empty means all. */
  readonly section: string;
  /** Undefined if the target is not in the input. */
  readonly found: RawObject | undefined;
}

export function isHttpRoute({ kind }: ObjectKey): boolean {
  return kind === 'HTTPRoute' || kind === 'GRPCRoute';
}

export function merges({ object }: Converted): boolean {
  return object.spec['mergeType'] !== undefined;
}

type Target = Omit<Attachment, 'policy'>;

export function attachmentsOf(policy: Converted, objects: readonly RawObject[]): Attachment[] {
  return targetsIn(policy.object, objects).map((target) => ({ ...target, policy }));
}

export function targetsIn(policy: RawObject, objects: readonly RawObject[]): Target[] {
  const { namespace, spec } = policy;
  const reachesOthers = mappingsIn(spec['targetSelectors']).some(
    ({ namespaces }) => (memberOf(namespaces, 'from') ?? 'Same') !== 'Same',
  );
  const all = targetsOf(spec, policy.kind).flatMap(({ kind, name, section, selector }): Target[] => {
    const found = objects.filter((one) =>
      one.kind === kind && name === ''
        ? (reachesOthers || one.namespace === namespace) && (selector === undefined || selects(selector, one.labels))
        : keyOf(one) === keyOf({ kind, namespace, name }),
    );
    if (found.length > 0 || name === '') return found.map((one) => ({ target: one, section, found: one }));
    return [{ target: { kind, namespace, name }, section, found: undefined }];
  });
  return [...new Map(all.map((one) => [`${keyOf(one.target)} ${one.section}`, one])).values()];
}

/**
 * Finds an older policy of the same kind on the same target, which overrides this one. Objects from files have no creation
 * time, so none of them is overridden.
 */
export function olderRival(one: Attachment, all: readonly Attachment[]): Attachment | undefined {
  return sameKind(one, all).find(
    ({ policy: { object }, target, section }) =>
      keyOf(target) === keyOf(one.target) &&
      section === one.section &&
      object.createdAt !== '' &&
      object.createdAt < one.policy.object.createdAt,
  );
}

/** The attachments whose policy applies to one rule of a route, or to one listener of a Gateway. */
export function ofSection(object: ObjectKey, { name }: Mapping, all: readonly Attachment[]): Attachment[] {
  const own = all.filter(({ target, section }) => keyOf(target) === keyOf(object) && ['', name].includes(section));
  return own.filter((one) => one.section !== '' || sameKind(one, own).every(({ section }) => section === ''));
}

export function rulesOf({ spec }: RawObject): readonly Mapping[] {
  return mappingsIn(spec['rules'] ?? [{}]);
}

export interface Replacements {
  /** Names of listeners of the Gateway. */
  readonly listeners: readonly string[];
  /** The object keys of the routes in which every rule has a more specific policy. */
  readonly routes: readonly string[];
  /** The routes in which only some rules have a policy of their own. */
  readonly partly: readonly string[];
}

/** For a policy on a Gateway, finds the listeners and routes on which more specific policies replace it. */
export function replacementsOf(one: Attachment, all: readonly Attachment[]): Replacements {
  // A policy from another namespace is not applied, so it must not lift the Gateway's policy either.
  const rivals = sameKind(one, all).filter(
    ({ policy, target }) => !merges(policy) && policy.object.namespace === target.namespace,
  );
  const listeners = rivals.filter(({ target, section }) => keyOf(target) === keyOf(one.target) && section !== '');
  const routes = rivals.filter(
    ({ target, found }) => isHttpRoute(target) && (found === undefined || mayAttach(found, one)),
  );
  const isWhole = ({ target, section, found }: Attachment): boolean =>
    found === undefined
      ? section === ''
      : rulesOf(found).every((rule) => ofSection(target, rule, all).some((own) => rivals.includes(own)));
  const keys = (some: readonly Attachment[]): string[] => [...new Set(some.map(({ target }) => keyOf(target)))];
  return {
    listeners: one.section === '' ? listeners.map(({ section }) => section) : [],
    routes: keys(routes.filter(isWhole)),
    partly: keys(routes.filter((route) => !isWhole(route))),
  };
}

/** Whether the route may be served by the Gateway or listener that the policy targets. */
export function mayAttach(route: RawObject, { target, section }: Target): boolean {
  return mappingsIn(route.spec['parentRefs']).some(({ kind, name, namespace, sectionName = section }) => {
    if (textOf(kind).endsWith('ListenerSet')) return section === '';
    const isNamed = name === target.name && (namespace ?? route.namespace) === target.namespace;
    return isNamed && (section === '' || sectionName === section);
  });
}

export function sameKind({ policy }: Attachment, all: readonly Attachment[]): Attachment[] {
  return all.filter((other) => other.policy.object.kind === policy.object.kind);
}
