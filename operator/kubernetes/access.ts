// The operator's permissions on the API server, each with its reason. The roles of the chart are generated from these rules
// and those of the extensions, and a test removes each permission in turn to see what breaks. Proxies have no permissions.

import { ownGroup } from '#operator/resources/index.ts';
import type { ResourceKind, Kinds } from '#operator/resources/kind.ts';

/**
 * watched: in all watched namespaces · own: in the operator's namespace · cluster: for cluster-scoped objects, which an
 * operator with `watchNamespaces` may not access.
 */
export type AccessScope = 'watched' | 'own' | 'cluster';

export interface AccessRule {
  readonly scope: AccessScope;
  /** `` for the core group. */
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
  /** Names of the objects, without the prefix of the release. Absent means all objects. */
  readonly names?: readonly string[];
  /** The full names of objects that belong to another product. A rule has either this field or `names`. */
  readonly foreignNames?: readonly string[];
  /** Only granted if this feature of the chart is enabled. */
  readonly feature?: string;
  /** What does not work without the permission. */
  readonly why: string;
}

/** The rules of the core, followed by those of extensions. Rules without a `feature` are always granted. */
export function accessRulesOf(kinds: Kinds, added: readonly AccessRule[]): AccessRule[] {
  const readers = kinds.all.filter(({ feature }) => feature === undefined || feature === 'configMaps').map(readerOf);
  const own = kinds.all.filter(({ group, feature }) => group === ownGroup && feature === undefined);
  const status: AccessRule = {
    scope: 'watched',
    group: ownGroup,
    resources: own.map(({ plural }) => `${plural}/status`),
    verbs: ['patch'],
    why: "Easegress's objects get no conditions",
  };
  const always = added.filter(({ feature }) => feature === undefined);
  return [...readers, status, ...always, ...coreRules, ...added.filter(({ feature }) => feature !== undefined)];
}

const coreRules: readonly AccessRule[] = [
  {
    scope: 'watched',
    group: 'events.k8s.io',
    resources: ['events'],
    verbs: ['create'],
    why: 'problems with Ingresses are not reported as events',
  },
  {
    scope: 'own',
    group: 'coordination.k8s.io',
    resources: ['leases'],
    verbs: ['create'],
    why: 'no replica can become the leader',
  },
  {
    scope: 'own',
    group: 'coordination.k8s.io',
    resources: ['leases'],
    verbs: ['get', 'update'],
    names: ['leader'],
    why: 'no replica can stay the leader',
  },
  {
    scope: 'own',
    group: '',
    resources: ['secrets', 'configmaps'],
    verbs: ['create'],
    why: 'the operator cannot create the CA that proxies trust',
  },
  {
    scope: 'own',
    group: '',
    resources: ['secrets'],
    verbs: ['list', 'watch', 'update'],
    names: ['ca', 'tickets', 'default-certificate'],
    why: 'a restarted operator creates a new CA, which its proxies do not trust, and a new default certificate',
  },
  {
    scope: 'own',
    group: '',
    resources: ['configmaps'],
    verbs: ['list', 'watch', 'update'],
    names: ['ca'],
    why: 'proxies do not learn of a new CA',
  },
  {
    scope: 'own',
    group: '',
    resources: ['pods'],
    verbs: ['get'],
    why: 'proxies cannot connect while token reviews fail',
  },
  {
    scope: 'own',
    group: '',
    resources: ['pods'],
    verbs: ['list', 'watch'],
    feature: 'nodes',
    why: 'Ingresses do not get the addresses of nodes with proxies',
  },
  {
    scope: 'own',
    group: 'discovery.k8s.io',
    resources: ['endpointslices'],
    verbs: ['list', 'watch'],
    why: 'a new leader does not know the other replicas',
  },
  {
    scope: 'own',
    group: '',
    resources: ['services'],
    verbs: ['list', 'watch'],
    names: ['proxy'],
    why: 'Ingresses do not get the address of the Service',
  },
  {
    scope: 'own',
    group: 'events.k8s.io',
    resources: ['events'],
    verbs: ['create', 'patch'],
    why: 'Pods of unresponsive proxies get no events',
  },
  {
    scope: 'cluster',
    group: 'authentication.k8s.io',
    resources: ['tokenreviews'],
    verbs: ['create'],
    why: 'only the signatures of proxy tokens are checked',
  },
  {
    scope: 'cluster',
    group: 'admissionregistration.k8s.io',
    resources: ['validatingwebhookconfigurations'],
    verbs: ['list', 'watch', 'patch'],
    names: ['webhook'],
    feature: 'webhook',
    why: 'the API server does not trust the webhook and skips it',
  },
];

export function readerOf({ group, plural, scope, fetch, optional, feature }: ResourceKind): AccessRule {
  return {
    scope: scope === 'Cluster' ? 'cluster' : 'watched',
    group,
    resources: [plural],
    verbs: fetch === 'referenced' ? ['get', 'list', 'watch'] : ['list', 'watch'],
    ...(feature === undefined ? {} : { feature }),
    why: optional ?? `nothing is served, because ${plural} cannot be read`,
  };
}

/** The permission to write the status of a kind. `why` says what does not work without it. */
export function statusWriterOf(kind: ResourceKind, why: string): AccessRule {
  return { ...readerOf(kind), resources: [`${kind.plural}/status`], verbs: ['patch'], why };
}
