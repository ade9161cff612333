// The kinds of policies by which other implementations of the Gateway API protect routes. Only their targets and purposes
// are read. Policies that a route names in an ExtensionRef are not listed, because an unknown filter closes its rule anyway.

import { z } from 'zod';
import type { Purpose } from '#operator/dialects/ingress/resources/foreign-annotations.ts';
import { type LabelSelector, selectorSchema } from '#operator/resources/builtin/label-selector.ts';
import { makeObject, readName } from '#operator/resources/documents.ts';
import { ownGroup } from '#operator/resources/index.ts';
import type { DocumentReader, ResourceKind } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingOf, mappingsIn, memberOf, textOf, pick } from '#proxy/common/primitives/mapping.ts';

/** The purpose of each field, by its path below `spec`. The empty path applies to every object of the kind. */
type Purposes = Readonly<Record<string, Purpose>>;

/** The known policies, by API group with its versions, and then by kind. */
const policies: Readonly<Record<string, Readonly<Record<string, Purposes>>>> = {
  'gateway.envoyproxy.io v1alpha1': {
    SecurityPolicy: {
      basicAuth: 'login',
      apiKeyAuth: 'login',
      jwt: 'login',
      oidc: 'oidc',
      extAuth: 'external',
      authorization: 'rules',
      csrf: 'unknown',
    },
    BackendTrafficPolicy: { rateLimit: 'rate' },
    ClientTrafficPolicy: { 'tls.clientValidation': 'certificate' },
    EnvoyExtensionPolicy: { '': 'unknown' },
  },
  // RequestAuthentication alone admits requests without a token.
  'security.istio.io v1 v1beta1': { AuthorizationPolicy: { '': 'rules' }, RequestAuthentication: { '': 'unknown' } },
  'gateway.kgateway.dev v1alpha1': {
    TrafficPolicy: {
      basicAuth: 'login',
      apiKeyAuth: 'login',
      jwtAuth: 'login',
      oauth2: 'oidc',
      extAuth: 'external',
      rbac: 'rules',
      acl: 'addresses',
      csrf: 'unknown',
      rateLimit: 'rate',
      extProc: 'unknown',
    },
  },
  'gateway.nginx.org v1alpha1': {
    RateLimitPolicy: { '': 'rate' },
    WAFPolicy: { '': 'firewall' },
    SnippetsPolicy: { '': 'unknown' },
  },
  'kuadrant.io v1 v1beta3 v1beta2': { AuthPolicy: { '': 'login' }, RateLimitPolicy: { '': 'rate' } },
  'kuadrant.io v1alpha1': { TokenRateLimitPolicy: { '': 'rate' } },
  'extensions.kuadrant.io v1alpha1': { OIDCPolicy: { '': 'oidc' } },
  'networking.gke.io v1': { GCPBackendPolicy: { 'default.iap.enabled': 'oidc', 'default.securityPolicy': 'firewall' } },
};

export interface PolicyTarget {
  readonly kind: string;
  /** Empty means all objects of the kind, or those that `selector` matches. */
  readonly name: string;
  /** The listener or rule. Empty means all. */
  readonly section: string;
  readonly selector?: LabelSelector | undefined;
}

export interface ForeignPolicySpec {
  /** `Kind/name`, as the annotation `ignore` lists it. */
  readonly id: string;
  readonly purposes: readonly Purpose[];
  readonly targets: readonly PolicyTarget[];
}

const common = {
  shortNames: [],
  columns: [],
  body: 'spec',
  annotations: 'unused',
  foreign: true,
  feature: 'gatewayAPI',
  optional: 'routes are served without the policies of other controllers',
  description: 'A policy of another controller.',
  schema: z.looseObject({}),
} as const;

export const policyKinds = Object.entries(policies).flatMap(([api, kinds]) => {
  const [group = '', version = '', ...otherVersions] = api.split(' ');
  return Object.entries(kinds).map(([apiKind, purposes]): ResourceKind => ({
    ...common,
    kind: `${apiKind}.${group}`,
    apiKind,
    group,
    version,
    otherVersions,
    singular: apiKind.toLowerCase(),
    plural: `${apiKind.toLowerCase().replace(/y$/, 'ie')}s`,
    enabled: ({ gateways }) => gateways?.enabled === true,
    read: (object) => readPolicy(object, `${apiKind}/${object.name}`, purposes),
    closed: ({ spec }) => [{ spec: closedPolicy(spec, purposes) }],
    protectsOthers: true,
  }));
});

/** A policy with the same targets that sets every protecting field of its kind. */
function closedPolicy(spec: Mapping, purposes: Purposes): Mapping {
  const fields = Object.keys(purposes).map((path) =>
    path.split('.').reduceRight<Mapping>((value, name) => ({ [name]: value }), {}),
  );
  return Object.assign({}, ...fields, pick(spec, 'targetRef', 'targetRefs', 'targetSelectors', 'selector'));
}

/** These kinds of Envoy Gateway are only read for `easegress convert`. The operator does not watch them. */
export const convertedKinds = Object.entries({
  Backend: 'backends',
  EnvoyProxy: 'envoyproxies',
  HTTPRouteFilter: 'httproutefilters',
  EnvoyPatchPolicy: 'envoypatchpolicies',
}).map(([apiKind, plural]): ResourceKind => ({
  ...common,
  kind: `${apiKind}.gateway.envoyproxy.io`,
  apiKind,
  group: 'gateway.envoyproxy.io',
  version: 'v1alpha1',
  singular: apiKind.toLowerCase(),
  plural,
  enabled: ({ convertsPolicies }) => convertsPolicies === true,
  read: (object) => readPolicy(object, `${apiKind}/${object.name}`, {}),
}));

/** Holds the policies in files that are not listed above, but look like protections. Their names are `Kind.name`. */
export const unlistedKind: ResourceKind = {
  ...common,
  kind: 'ForeignPolicy',
  group: '',
  version: '',
  singular: '',
  plural: '',
  enabled: () => false,
  read: (object) => readPolicy(object, object.name.replace('.', '/'), { '': 'unknown' }),
};

const protectingWords = /auth(?!ority)|jwt|oidc|rbac|security|access.?control|ratelimit|waf|firewall|plugin/i;

export const readUnlisted: DocumentReader = ({ apiVersion, kind, metadata, spec }, location, kinds) => {
  const [group = '', version] = textOf(apiVersion).split('/');
  const [kindName, body, meta] = [textOf(kind), mappingOf(spec), mappingOf(metadata)];
  // Meshes enforce the policies of Services themselves.
  const targetsRoutes = targetsOf(body, '').some((target) => /^Gateway$|Route$/.test(target.kind));
  if (!targetsRoutes || version === undefined || group === ownGroup || !/^\w+$/.test(kindName)) return null;
  if (kinds.get(kindName) ?? kinds.get(`${kindName}.${group}`)) return null;
  const fields = [body, ...Object.values(body)].flatMap((part) => Object.keys(mappingOf(part)));
  const named = readName(unlistedKind, meta, 'metadata.name');
  if ('code' in named || !protectingWords.test([kindName, ...fields].join())) return null;
  const name = `${kindName}.${named.name}`;
  return {
    objects: [makeObject(unlistedKind, { ...named, name }, meta, { body, location, imported: false })],
    findings: [],
  };
};

function readPolicy({ kind, spec, location }: RawObject, id: string, known: Purposes) {
  // Without a target, a policy of Istio covers all Pods of its namespace. That may or may not be meant for its Gateways.
  const coversNamespace =
    kind.endsWith('.istio.io') &&
    [spec['targetRef'], spec['targetRefs'], memberOf(spec['selector'], 'matchLabels')].every(
      (part) => Object.keys(part ?? {}).length === 0,
    );
  const targets = coversNamespace ? [{ kind: 'Gateway', name: '', section: '' }] : targetsOf(spec, kind);
  const purposes = Object.entries(known).flatMap(([path, purpose]) => {
    const value = path === '' ? spec : path.split('.').reduce<unknown>(memberOf, spec);
    if (!value || memberOf(value, 'disable') !== undefined || spec['action'] === 'AUDIT') return [];
    return coversNamespace || memberOf(value, 'optional') === true ? 'unknown' : purpose;
  });
  const value: ForeignPolicySpec = { id, purposes: [...new Set(purposes)], targets };
  const message = `${id} belongs to another controller; its settings are not applied`;
  return { value, findings: location === '' ? [] : [{ code: 'ForeignKind' as const, path: [], message }] };
}

/** A target is always taken to be in the policy's namespace, so that no tenant can close the routes of another. */
export function targetsOf(
  { targetRef, targetRefs, targetSelectors, selector }: Mapping,
  policyKind: string,
): PolicyTarget[] {
  const configured = mappingsIn([targetRef ?? [], targetRefs ?? [], targetSelectors ?? []].flat());
  const targets = configured.map(({ kind, name, sectionName, matchLabels, matchExpressions }) => ({
    kind: textOf(kind),
    name: textOf(name),
    section: textOf(sectionName),
    selector: selectorSchema.safeParse({ matchLabels, matchExpressions }).data,
  }));
  if (!policyKind.endsWith('.istio.io')) return targets;
  // Istio also selects the Pods of a Gateway by a label. It still enforces the policies of other Pods and of Services.
  const labels = mappingOf(memberOf(selector, 'matchLabels'));
  const name = textOf(labels['gateway.networking.k8s.io/gateway-name'] ?? labels['istio.io/gateway-name']);
  return name === '' ? targets.filter(({ kind }) => kind !== 'Service') : [{ kind: 'Gateway', name, section: '' }];
}
