// What ingress-nginx decides for a whole host: whether paths are regular expressions, its aliases, its canaries, and
// settings that the oldest Ingress sets for all. Settings are only inherited within a namespace, and where namespaces share
// a host, the oldest Ingress of its holder (compile/holder.ts) takes the place of the oldest Ingress.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { nginxPrefix } from '../annotations/catalogue.ts';
import { hostTlsKeys } from '../annotations/groups/client-tls.ts';
import type { Annotations } from '../annotations/keys.ts';
import type { BalancerSettings } from '../annotations/route.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { isUnopposed } from '#operator/compile/tenancy/hosts.ts';
import {
  anyHost,
  canaryClaims,
  hostMatches,
  type IngressHostClaim,
} from '#operator/dialects/ingress/compile/claims.ts';
import { servedCell } from '#operator/dialects/ingress/compile/class.ts';
import type { ClaimedSetting } from './claims.ts';
import { guardOf, holderFirst, type HostHolder } from '#operator/dialects/ingress/compile/holder.ts';
import { memberNamespace, memberOrigin } from '#operator/dialects/ingress/compile/member-id.ts';
import { oldestOf } from '#operator/dialects/ingress/compile/order.ts';

interface ForeignSetting {
  readonly key: string;
  /** `namespace/name`. */
  readonly of: string;
}

export interface NginxShare {
  readonly regexp: boolean;
  /** The redirect and the snippet of this Ingress also get the requests that no path matches. */
  readonly hasRoot: boolean;
  /** This Ingress belongs to a guest namespace, and the holder answers the requests that no path matches. */
  readonly yieldsUnmatched: boolean;
  /** Any Ingress of the host, not necessarily this one, configures TLS settings for the host. */
  readonly tls: boolean;
  /**
   * How to treat requests from a load balancer that terminates TLS. The settings come from the holder's oldest Ingress.
   */
  readonly balancer: BalancerSettings;
  readonly aliases: readonly string[];
  /** This Ingress belongs to the namespace that holds the host, so it may give the host aliases. */
  readonly ownsAliases: boolean;
  /** Keys of the paths of other Ingresses, if a snippet of this one may rewrite a path into them. */
  readonly otherPlaces: readonly string[];
  /** Aliases of this Ingress that are not served. */
  readonly lostAliases: readonly string[];
  /** Annotations that replace those of this Ingress. An empty value removes one. */
  readonly inherited: Annotations;
  /** Settings in which an older Ingress disagrees with this one. */
  readonly overruled: readonly ForeignSetting[];
  /** Protections of another namespace, which do not apply here. `closes`: this Ingress's paths answer 503. */
  readonly unreached: readonly (ForeignSetting & { readonly closes: boolean })[];
  /**
   * A member of another namespace that this Ingress's protection of the host neither covers nor closes; else ``. A member
   * that only stays open because it lists the annotation in `ignore` has chosen so, and is not named.
   */
  readonly unprotected: string;
  /** The Ingress whose `proxy-ssl-secret` ingress-nginx would also use for this one; else ``. */
  readonly backendTlsOf: string;
  /** `namespace/name` of the canary, by key of the path. */
  readonly canaries: Readonly<Record<string, string>>;
}

/** One share for each of `claims`, which are sorted by age. Empty if the host does not involve ingress-nginx. */
export function nginxShares(
  read: Reader,
  host: string,
  claims: readonly IngressHostClaim[],
  holder: HostHolder,
): readonly NginxShare[] {
  const canaries = Array.from(read.get(canaryClaims, host)?.entries() ?? [], ([, claim]) => claim).filter(
    ({ id }) => read.get(servedCell, `Ingress/${id}`).served,
  );
  if (canaries.length === 0 && claims.every(({ nginx }) => nginx === undefined)) return [];
  const regexp = claims.some(({ nginx }) => nginx?.regexp === true);
  const holderClaims = claims.filter(({ id }) => memberNamespace(id) === holder.namespace);
  const aliases = aliasesOf(read, host, holderClaims);
  const settings = claims.flatMap(({ id, nginx }, age) =>
    (nginx?.settings ?? []).map((setting) => ({ ...setting, of: id, age })),
  );
  const tls = settings.some(({ key }) => hostTlsKeys.has(key));
  const withSecret = claims.find(({ nginx }) => nginx?.backendTls === 'secret')?.id ?? '';
  // Requests that match no path must reach the locations of another Ingress's server snippet, if there is one.
  const isRootFree =
    host !== anyHost && !settings.some(({ key, of }) => key === 'server-snippet' && of !== holderClaims[0]?.id);
  const root = holderClaims.find(
    ({ nginx }, age) => isRootFree && nginx?.answersAtRoot === true && (age === 0 || !nginx.isNginxClass),
  );
  const holderAnswersUnmatched = root !== undefined || holderClaims.some(({ nginx }) => nginx?.answersAll === true);
  const balancer = holderFirst(holder, claims)[0]?.nginx?.balancer ?? {};
  const members = claims.map((claim, age) => ({ claim, ...settingsFor(claim, { age, holder }, settings) }));
  const unprotectedMembers = members.filter(
    ({ unreached }) => unreached.length > 0 && !unreached.some(({ closes }) => closes),
  );
  return members.map(({ claim, ...hostSettings }, age): NginxShare => {
    const own = canaries.filter(({ id }) => isNeighbour(id, claim.id));
    const matched = claim.places.flatMap(({ key }) => {
      const canary = own.find(({ places }) => places.includes(key));
      return canary === undefined ? [] : [[key, canary.id] as const];
    });
    return {
      regexp,
      hasRoot: claim === root,
      yieldsUnmatched: holderAnswersUnmatched && memberNamespace(claim.id) !== holder.namespace,
      tls,
      balancer,
      aliases,
      ownsAliases: memberNamespace(claim.id) === holder.namespace,
      otherPlaces: claim.nginx?.reroutes === true ? otherPlaces(claims, age) : [],
      lostAliases: claim.nginx?.aliases.filter((alias) => alias !== host && !aliases.includes(alias)) ?? [],
      ...hostSettings,
      unprotected:
        unprotectedMembers.find(({ unreached }) => unreached.some(({ of }) => of === claim.id))?.claim.id ?? '',
      backendTlsOf: claim.nginx?.backendTls === 'bare' ? withSecret : '',
      canaries: Object.fromEntries(matched),
    };
  });
}

/** Whether other Ingresses affect the pipelines of this Ingress. */
export function isAffected({ inherited, unreached, canaries }: NginxShare): boolean {
  return unreached.length + Object.keys(inherited).length + Object.keys(canaries).length > 0;
}

/** The protections of other namespaces that an Ingress lacks, except for those in its annotation `ignore`. */
export function unreachedProtections({ unreached }: NginxShare, ignored: ReadonlySet<string>): NginxShare['unreached'] {
  return unreached.filter(({ key }) => !ignored.has(nginxPrefix + key));
}

/** Excludes paths that a newer Ingress has lost to this one. */
function otherPlaces(claims: readonly IngressHostClaim[], age: number): string[] {
  const own = new Set(claims[age]?.places.map(({ key }) => key));
  return claims.flatMap(({ places }, other) =>
    places.map(({ key }) => key).filter((key) => other < age || !own.has(key)),
  );
}

const maxAliases = 512;

/** The holder's Ingresses, in `claims`, may give the host aliases, unless those names are hosts in their own right. */
function aliasesOf(read: Reader, host: string, claims: readonly IngressHostClaim[]): string[] {
  if (hostMatches(host).length === 0) return [];
  const names = claims.flatMap(({ id, nginx }) => {
    if (nginx === undefined) return [];
    const claimant = { object: memberOrigin(id), createdAt: youngest };
    return nginx.aliases.filter(
      (alias) => oldestOf(read, alias) === null && isUnopposed(read, claimant, hostMatches(alias)[0] ?? null),
    );
  });
  return [...new Set(names)].slice(0, maxAliases);
}

/** The creation time given to aliases, so that they lose to every other claim unless they already hold the host. */
const youngest = '9999-12-31T23:59:59Z';

function settingsFor(
  { id, nginx }: IngressHostClaim,
  { age, holder }: { readonly age: number; readonly holder: HostHolder },
  all: readonly (ClaimedSetting & { readonly of: string; readonly age: number })[],
): Pick<NginxShare, 'inherited' | 'overruled' | 'unreached'> {
  const inherited: Record<string, string> = {};
  const overruled: ForeignSetting[] = [];
  const unreached: NginxShare['unreached'][number][] = [];
  for (const [key, rivals] of Map.groupBy(all, (setting) => setting.key)) {
    const first = rivals.find(({ of }) => isNeighbour(of, id));
    if (first === undefined) {
      const guards = rivals.filter(({ protects }) => protects).map((one) => ({ id: one.of, isOlder: one.age < age }));
      const guard = guardOf(holder, memberNamespace(id), guards);
      if (guard !== undefined) unreached.push({ key, of: guard.id, closes: guard.closes });
      continue;
    }
    const own = nginx?.settings.find((setting) => setting.key === key);
    if (sameValue(own?.values, first.values)) continue;
    Object.assign(inherited, first.values);
    if (own !== undefined) overruled.push({ key, of: first.of });
  }
  return { inherited, overruled, unreached };
}

function isNeighbour(a: string, b: string): boolean {
  return a.startsWith(b.slice(0, b.indexOf('/') + 1));
}
