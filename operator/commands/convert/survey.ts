// What Ingresses jointly determine for a host: which Ingress serves each path, and which certificate is used. Routes
// have no such dependencies on each other, so the converter writes the outcome into each route.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { anyHost, hostsOfIngress, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import { certifiedHosts, coveredByTls } from '#operator/dialects/ingress/compile/tls-hosts.ts';
import type { IngressSpec } from '#operator/dialects/ingress/resources/ingress.ts';
import type { BackendPolicySpec } from '#operator/resources/backend-policy.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { keyOf, type RawObject, titleOf } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import { kinds } from '#operator/startup/extensions.ts';

export interface ReadIngress {
  readonly raw: RawObject;
  readonly spec: IngressSpec;
  readonly diagnostics: readonly Diagnostic[];
}

export interface ReadPolicy extends BackendPolicySpec {
  readonly title: string;
  readonly namespace: string;
  /** Empty if the policy is invalid. */
  readonly settings: Mapping;
}

export interface SurveyedHost {
  /** Oldest first. */
  readonly members: ReadIngress[];
  readonly canaries: ReadIngress[];
  /** The Ingress that gets the requests, by placeKey(). */
  readonly winners: Map<string, ReadIngress>;
  /** `secretName` is '' for the default certificate. */
  tls: { readonly namespace: string; readonly secretName: string } | null;
}

export interface Survey {
  readonly globalFilters: readonly RawObject[];
  /** Sorted by name within a namespace. */
  readonly backendPolicies: readonly ReadPolicy[];
  host(name: string): SurveyedHost;
  service(namespace: string, name: string): ServiceSpec | null;
}

export const rootKey = placeKey({ type: 'Prefix', path: '/' });

/** `ingresses` are sorted by age. */
export function surveyOf(ingresses: readonly ReadIngress[], objects: readonly RawObject[]): Survey {
  const hosts = new Map<string, SurveyedHost>();
  const host = (name: string): SurveyedHost => {
    const found = hosts.get(name) ?? { members: [], canaries: [], winners: new Map(), tls: null };
    hosts.set(name, found);
    return found;
  };
  for (const ingress of ingresses) {
    const { spec, raw } = ingress;
    for (const rule of spec.canaryRules ?? []) host(rule.host || anyHost).canaries.push(ingress);
    for (const [secretName, names] of certifiedHosts(spec)) {
      for (const name of names) {
        if (!host(name).tls?.secretName) host(name).tls = { namespace: raw.namespace, secretName };
      }
    }
    for (const [name, { paths, claimed }] of hostsOfIngress(spec)) {
      if (!claimed) continue;
      const shared = host(name);
      shared.members.push(ingress);
      if (name !== anyHost && coveredByTls(spec, name)) shared.tls ??= { namespace: raw.namespace, secretName: '' };
      for (const { key } of paths) if (!shared.winners.has(key)) shared.winners.set(key, ingress);
    }
  }
  const services = new Map(objects.filter(({ kind }) => kind === 'Service').map((raw) => [keyOf(raw), raw]));
  return {
    globalFilters: objects.filter(({ kind }) => kind === 'GlobalFilter'),
    backendPolicies: objects
      .filter(({ kind }) => kind === 'BackendPolicy')
      .flatMap(readPolicy)
      .toSorted((a, b) => (a.title < b.title ? -1 : 1)),
    host,
    service(namespace, name) {
      const raw = services.get(keyOf({ kind: 'Service', namespace, name }));
      const value = raw === undefined ? null : parseObject(raw, { kinds, portMode: 'files' }).value;
      return value?.kind === 'Service' ? value.spec : null;
    },
  };
}

function readPolicy(raw: RawObject): ReadPolicy[] {
  const { value } = parseObject(raw, { kinds, portMode: 'files' });
  if (value?.kind !== 'BackendPolicy') return [];
  const { targets, settings, unset } = value.spec;
  return [
    {
      title: titleOf(raw),
      namespace: raw.namespace,
      targets,
      settings: settings ?? {},
      unset: settings === null ? [] : unset,
    },
  ];
}
