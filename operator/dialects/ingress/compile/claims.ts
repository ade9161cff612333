// Claims of an Ingress: its hosts, its ACME challenges for each host, the hosts of its TLS entries, and their Secrets. Older
// Ingresses have precedence, so groups are sorted by age. class.ts decides whether an Ingress is served at all.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import { defaultClassAnnotation } from '../resources/class.ts';
import type { IngressPath, IngressRule, IngressSpec } from '../resources/ingress.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { type NginxClaim, nginxClaim } from '../nginx/compile/claims.ts';
import { certifiedHosts, coveredByTls, isWorthCaching, overriddenHosts, unlistedHosts } from './tls-hosts.ts';

/** The key for rules without a host. */
export const anyHost = '*';

export interface IngressPlace {
  /** `rule/path`, by index. */
  readonly at: string;
  /** Equal for paths that conflict with each other. */
  readonly key: string;
  /** A condition, such as a method. The path then only loses to a path with the same condition or no condition. */
  readonly only?: string;
}

/** Does not change unless paths or TLS change. */
export interface IngressHostClaim {
  /** See member-id.ts. */
  readonly id: string;
  readonly places: readonly IngressPlace[];
  /** The Ingress has a default backend. */
  readonly fallback: boolean;
  /** A TLS entry of the Ingress covers the host. */
  readonly tls: boolean;
  /** No entry lists the host, but it has TLS if a certificate is valid for it (tls-hosts.ts). */
  readonly unlisted?: boolean;
  /** Redirect plain HTTP requests to TLS. */
  readonly redirect: boolean;
  /** Keys of the Secrets in TLS entries whose certificates are listed in the owner unit of this host. */
  readonly secrets: readonly string[];
  /** The Ingress exceeds a limit, so it has no rule for the host. */
  readonly closed: boolean;
  /** Redirect even if the host has no TLS, because a load balancer terminates it. */
  readonly forcesRedirect?: boolean;
  /** The Ingress has the annotation `filters`, which may restrict access. */
  readonly hasFilters?: true;
  readonly nginx?: NginxClaim;
}

export interface CanaryClaim {
  readonly id: string;
  /** Keys of its paths. */
  readonly places: readonly string[];
}

export interface TlsHostClaim {
  readonly id: string;
  /** A Secret, or a list of candidates in which the first with a valid certificate for the host is used. */
  readonly secret: string | readonly string[];
  /** The Ingress has a rule for the host. */
  readonly ruled: boolean;
}

export interface SecretUse {
  readonly id: string;
  readonly hosts: readonly string[];
  /** Host whose owner unit lists the certificate. */
  readonly carrier: string;
}

export interface ServedClaim {
  readonly tls: boolean;
}

export interface DefaultClassClaim {
  readonly name: string;
  readonly createdAt: string;
}

const claims = <T>(name: string): InputKind<Group<T> | null> => ({ name, level: 0, absent: null });

/** Key: the host, or see challengeKey() and privateKey(). */
export const ingressHostClaims = claims<IngressHostClaim>('ingress-host-claims');
/** Claims of Ingresses beyond a limit. Their hosts only need an owner if another Ingress has them too. */
export const closedHostClaims = claims<IngressHostClaim>('closed-host-claims');
/** Key: the host. */
export const canaryClaims = claims<CanaryClaim>('canary-claims');
/** Key: a host of a TLS entry. */
export const tlsHostClaims = claims<TlsHostClaim>('tls-host-claims');
/** Key: `namespace/name` of the Secret. */
export const secretUses = claims<SecretUse>('secret-uses');
/** Key: ``. */
export const ingresses = claims<ServedClaim>('ingresses');
/** Key: ``. */
export const defaultClasses = claims<DefaultClassClaim>('default-classes');

export function challengeKey(host: string): string {
  return `${host} challenges`;
}

/** The host of a challengeKey(), or null. */
export function challengedHost(key: string): string | null {
  return key.endsWith(' challenges') ? hostOfKey(key) : null;
}

export function privateKey(host: string): string {
  return `${host} private`;
}

export function isPrivateKey(key: string): boolean {
  return key.endsWith(' private');
}

export function hostOfKey(key: string): string {
  const space = key.indexOf(' ');
  return space === -1 ? key : key.slice(0, space);
}

export type IngressClaimValue =
  | IngressHostClaim
  | CanaryClaim
  | TlsHostClaim
  | SecretUse
  | ServedClaim
  | DefaultClassClaim;

export interface IngressClaim<T extends IngressClaimValue = IngressClaimValue> {
  readonly kind: InputKind<Group<T> | null>;
  readonly key: string;
  readonly member: string;
  readonly value: T;
}

/** Paths of a host, with challenges listed separately. */
export interface HostPaths {
  readonly paths: readonly HostPath[];
  readonly challenges: readonly HostPath[];
  /** The Ingress has the host for more than challenges. */
  readonly claimed: boolean;
}

export interface HostPath extends IngressPlace {
  readonly rule: IngressRule;
  readonly path: IngressPath;
}

const hostsBySpec = new WeakMap<IngressSpec, ReadonlyMap<string, HostPaths>>();

/** By host, in the order of the rules. */
export function hostsOfIngress(spec: IngressSpec): ReadonlyMap<string, HostPaths> {
  const known = hostsBySpec.get(spec);
  if (known !== undefined) return known;
  const hosts = new Map<string, { paths: HostPath[]; challenges: HostPath[]; claimed: boolean }>();
  const at = (host: string) => {
    const found = hosts.get(host) ?? { paths: [], challenges: [], claimed: false };
    hosts.set(host, found);
    return found;
  };
  for (const rule of spec.rules) {
    const host = at(rule.host === '' ? anyHost : rule.host);
    for (const path of rule.paths) {
      const place = { at: `${rule.index}/${path.index}`, key: placeKey(path), rule, path };
      (path.challenge ? host.challenges : host.paths).push(place);
    }
    host.claimed ||= rule.paths.length === 0 || host.paths.length > 0;
  }
  // ingress-nginx confines the default backend of an Ingress with rules to those rules' hosts, so their protections
  // cover it.
  const isConfined = spec.nginx?.isNginxClass === true && spec.rules.length > 0;
  if (spec.defaultBackend !== null && !isConfined) at(anyHost).claimed = true;
  if (isWorthCaching(spec)) hostsBySpec.set(spec, hosts);
  return hosts;
}

export function ingressClaims(object: TypedObject<'Ingress'>): IngressClaim[] {
  const { spec, namespace, name, createdAt } = object;
  const id = `${namespace}/${name}`;
  const { nginx } = spec;
  const member = `${createdAt} ${id}`;
  const made: IngressClaim[] = [];
  const add = <T extends IngressClaimValue>(claim: IngressClaim<T>): void => {
    // Type-safe, because each kind is only used with its own type of value.
    made.push(claim as unknown as IngressClaim);
  };
  const certified = [...certifiedHosts(spec)].map(([secretName, of]) => ({
    secretName,
    secret: `${namespace}/${secretName}`,
    hosts: of,
  }));
  const overridden = overriddenHosts(spec);
  const unlisted = unlistedHosts(spec);
  const candidates = unlisted.secrets.map((secret) => `${namespace}/${secret}`);
  const needsHttps = spec.tls.length > 0 || (nginx?.route.passthrough ?? 'never') !== 'never';
  add({ kind: ingresses, key: '', member: id, value: compactor.compact('served', { tls: needsHttps }) });
  const hosts = hostsOfIngress(spec);
  const [first = null] = [...hosts].flatMap(([host, { claimed }]) => (claimed ? [host] : []));
  // Prefers a host that the certificate is for, so that unrelated owners do not list it.
  const carriers = new Map(
    certified.map(({ secret, hosts: of }) => [secret, of.find((host) => hosts.get(host)?.claimed === true) ?? first]),
  );
  const carried = Map.groupBy(carriers.keys(), (secret) => carriers.get(secret));
  for (const [host, { paths, challenges, claimed }] of hosts) {
    const value = {
      id,
      fallback: spec.defaultBackend !== null,
      tls: host !== anyHost && coveredByTls(spec, host),
      redirect: spec.settings.sslRedirect && nginx?.route.httpsRedirect !== false && !spec.closed,
      secrets: carried.get(host) ?? nothing,
      closed: false,
      ...(spec.filters?.length !== 0 && { hasFilters: true as const }),
    };
    const foreign =
      nginx === null
        ? {}
        : {
            nginx: nginxClaim(nginx, host, paths, spec.rules),
            forcesRedirect: nginx.route.httpsRedirect === 'always',
            unlisted: unlisted.hosts.has(host),
          };
    if (claimed)
      add({ kind: ingressHostClaims, key: host, member, value: { ...value, ...foreign, places: placesOf(paths) } });
    if (challenges.length === 0) continue;
    const only = { ...value, fallback: false, redirect: false, secrets: [], places: placesOf(challenges) };
    add({ kind: ingressHostClaims, key: challengeKey(host), member, value: only });
  }
  for (const [host, rules] of Map.groupBy(spec.canaryRules ?? [], (rule) => rule.host || anyHost)) {
    add({
      kind: canaryClaims,
      key: host,
      member,
      value: { id, places: rules.flatMap(({ paths }) => paths.map(placeKey)) },
    });
  }
  for (const { host, paths } of spec.closedHosts) {
    const places = paths.map(placeKey).map((key) => ({ at: key, key }));
    const value = { id, places, fallback: spec.defaultBackend !== null, ...closedClaim };
    add({ kind: closedHostClaims, key: host, member, value });
  }
  for (const { secretName, secret, hosts: of } of certified) {
    for (const host of of) {
      const ruled = hosts.get(host)?.claimed === true;
      add({ kind: tlsHostClaims, key: host, member, value: { id, secret, ruled } });
    }
    const carrier = carriers.get(secret) ?? null;
    const all = of.concat(overridden.get(secretName) ?? [], candidates.includes(secret) ? [...unlisted.hosts] : []);
    if (carrier !== null) add({ kind: secretUses, key: secret, member, value: { id, hosts: all, carrier } });
  }
  for (const host of unlisted.hosts) {
    const ruled = hosts.get(host)?.claimed === true;
    add({ kind: tlsHostClaims, key: host, member, value: { id, secret: candidates, ruled } });
  }
  return made;
}

/** Wildcards in an Ingress match exactly one label. */
export function hostMatches(host: string): HostMatch[] {
  if (host === anyHost) return [];
  return [host.startsWith('*.') ? { kind: 'label', value: host.slice(1) } : { kind: 'exact', value: host }];
}

export function classClaims({ annotations, name, createdAt }: TypedObject<'IngressClass'>): IngressClaim[] {
  if (annotations[defaultClassAnnotation] !== 'true') return [];
  const claim: IngressClaim<DefaultClassClaim> = {
    kind: defaultClasses,
    key: '',
    member: name,
    value: { name, createdAt },
  };
  return [claim as unknown as IngressClaim];
}

const nothing: readonly string[] = [];
const closedClaim = { tls: false, redirect: false, secrets: nothing, closed: true };

export function placeKey({ type, path }: Pick<IngressPath, 'type' | 'path'>): string {
  return `${type} ${path}`;
}

const compactor = new Compactor();

function placesOf(paths: readonly HostPath[]): IngressPlace[] {
  return compactor.compact(
    'places',
    paths.map(({ at, key }) => ({ at, key })),
  );
}
