// Merges all members with the same host: Ingresses, and objects of other kinds (member-claims.ts). If two have the same path,
// the older one has precedence, then the first by namespace/name, then the earlier rule. Each listener has one owner unit for
// the host, which refers to a rule unit of each member. Settings of the whole host come from its holder (holder.ts).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { HostMatch, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { digest, emit, noFindings, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { Place } from '#operator/compile/engine/inputs.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { certificateCell } from '#operator/compile/listeners/secret-pairs.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { isStrict, mayAnswerFor } from '#operator/compile/tenancy/hosts.ts';
import { unitName, objectUnit, certificateOfSecret } from '#proxy/common/contract/units/names.ts';
import { challengedNamespace } from './challenges.ts';
import { challengedHost, hostMatches, hostOfKey, type IngressHostClaim, isPrivateKey } from './claims.ts';
import { hostTlsOf, type HostTlsReading } from '../nginx/compile/host-tls.ts';
import { guardOf, type HostGuard, holderOf, protectsHost } from './holder.ts';
import { ingressPortCell } from './listeners.ts';
import { memberId, memberNamespace, memberOrigin, memberTitle } from './member-id.ts';
import { type NginxShare, nginxShares } from '../nginx/compile/host.ts';
import { oldestOf, servedMembers } from './order.ts';
import { certifiersOf, hasCertificate, unreadCertificate, secretCarrierCell } from './tls.ts';

export interface HostMember {
  /** See member-id.ts. */
  readonly id: string;
  readonly redirect: boolean;
  /** Set if the redirect depends on an unread certificate. Proxies then keep redirecting, or keep serving. */
  readonly redirectPlaceholder?: string;
  /**
   * The id of a guest that has TLS for the host. Only set if this member wants a redirect to HTTPS but gets none. If
   * that guest was the holder before, this member's paths have lost their redirect.
   */
  readonly securedGuest?: string;
  readonly secrets: readonly string[];
  /** Paths lost to other members, each with the id of the winning member. */
  readonly lost: Readonly<Record<string, string>>;
  /** The Ingress whose default backend has precedence. Null if this member's has, or if it has none. */
  readonly fallbackLost: string | null;
  /** Paths that respond with 503. Null if the Ingress has its own rule. */
  readonly closed: ClosedShare | null;
  /** Absent if no Ingress of the host involves ingress-nginx. */
  readonly nginx: NginxShare | undefined;
  /** An Ingress that protects the whole host with annotations, which cannot be applied to a member of another kind. */
  readonly guard?: HostGuard | undefined;
}

/** Maximum numbers of Ingresses and certificates of a host, because its owner unit has a size limit. */
export const maxMembers = 500;
const maxCertificates = 1000;

const nothingLost: HostMember['lost'] = {};

interface HostTable {
  /** The namespace that holds the host. */
  readonly holder: string;
  /** Sorted by age. */
  readonly members: readonly HostMember[];
}

/** Key: as for the claims. */
export const hostTableCell: CellKind<HostTable> = {
  name: 'ingress-host-table',
  level: levels.hostTables,
  same: sameValue,
  compute(key, read) {
    const claims = Array.from(servedMembers(read, key), ([, claim]) => claim);
    const allowed = claims.filter(permitted(read, key));
    const holder = holderOf(read, key);
    const served = bounded(allowed, maxMembers, (claim) => namespaceOf(claim) === holder.namespace);
    const secured = read.get(ingressPortCell, 'https') === null ? noNamespaces : namespacesWithTls(read, key, served);
    const taken = new Map<string, string>();
    let fallback: string | null = null;
    const shares = nginxShares(read, key, served, holder);
    const guards = served.filter(protectsHost);
    const securedMember = served.find((claim) => claim.redirect && secured.get(namespaceOf(claim)) === '');
    const members = served.map((claim, index): HostMember => {
      const lost: Record<string, string> = {};
      for (const { at, key: path, only } of claim.places) {
        const exact = only === undefined ? path : `${path}\n${only}`;
        const by = taken.get(exact) ?? taken.get(path);
        if (by === undefined) taken.set(exact, claim.id);
        else lost[at] = by;
      }
      const fallbackLost = claim.fallback ? fallback : null;
      if (claim.fallback) fallback ??= claim.id;
      const { id, secrets } = claim;
      // Each reason to redirect is `` if it is certain, or the placeholder of an unread certificate. A certain one sorts first.
      const reasons = [
        claim.forcesRedirect === true ? '' : undefined,
        secured.get(holder.namespace),
        secured.get(namespaceOf(claim)),
      ];
      const [placeholder] = reasons.filter((one) => one !== undefined).toSorted();
      const redirect = claim.redirect && placeholder !== undefined;
      const closed = claim.closed ? closedShare(claim, lost, claim.fallback && fallbackLost === null) : null;
      const member = {
        id,
        redirect,
        ...(redirect && placeholder !== '' && { redirectPlaceholder: placeholder }),
        ...(claim.redirect && !redirect && securedMember !== undefined && { securedGuest: securedMember.id }),
        secrets,
        lost: Object.keys(lost).length === 0 ? nothingLost : lost,
        fallbackLost,
        closed,
        nginx: shares[index],
      };
      if (guards.length === 0 || memberOrigin(id).kind === 'Ingress') return member;
      const dated = guards.map((one) => ({ id: one.id, isOlder: served.indexOf(one) < index }));
      return { ...member, guard: guardOf(holder, namespaceOf(claim), dated) };
    });
    return { holder: holder.namespace, members };
  },
};

/** Keeps the order, and prefers entries of the host's own namespace, so that others cannot displace them. */
function bounded<T>(all: readonly T[], max: number, isOwn: (one: T) => boolean): readonly T[] {
  if (all.length <= max) return all;
  const kept = new Set([...all.filter(isOwn), ...all.filter((one) => !isOwn(one))].slice(0, max));
  return all.filter((one) => kept.has(one));
}

/**
 * Namespaces whose paths are redirected to TLS. The holder decides for all namespaces. Guests decide
 * only for their own, so that they cannot redirect another namespace's clients to their certificate. The value is ``, or the
 * placeholder of an unread certificate that decides it.
 */
function namespacesWithTls(
  read: Reader,
  host: string,
  claims: readonly IngressHostClaim[],
): ReadonlyMap<string, string> {
  const secured = new Map<string, string>();
  for (const claim of claims) {
    const { id, tls, unlisted = false } = claim;
    if (tls || (unlisted && hasCertificate(read, id, host))) secured.set(namespaceOf(claim), '');
    const placeholder = unlisted && !secured.has(namespaceOf(claim)) ? unreadCertificate(read, id, host) : '';
    if (placeholder !== '') secured.set(namespaceOf(claim), placeholder);
  }
  return secured;
}

const noNamespaces: ReadonlyMap<string, string> = new Map();

function namespaceOf({ id }: { readonly id: string }): string {
  return memberNamespace(id);
}

/** Removes challenges of Ingresses that may not answer them (challenges.ts). Other claims are not filtered. */
function permitted(read: Reader, key: string): (claim: IngressHostClaim) => boolean {
  const host = challengedHost(key);
  if (host === null) return () => true;
  if (isStrict(read)) return (claim) => mayAnswerFor(read, namespaceOf(claim), host);
  const namespace = challengedNamespace(read, host, (other) => oldestOf(read, other));
  return (claim) => namespace === null || namespace === namespaceOf(claim);
}

/** The share of a member in a host. Key: `id key-of-the-claims`. */
export const hostShareCell: CellKind<HostMember | null> = {
  name: 'ingress-host-share',
  level: levels.servers,
  same: sameValue,
  compute(key, read) {
    const space = key.indexOf(' ');
    const id = key.slice(0, space);
    const { members } = read.get(hostTableCell, key.slice(space + 1));
    return members.find((member) => member.id === id) ?? null;
  },
};

/** `key`: as for the claims. */
export function ruleName(id: string, key: string): string {
  return objectUnit('rule', memberOrigin(id), key.replace(' ', '/'));
}

/** The variant of a rule that redirects to https. */
export function redirectName(id: string, host: string): string {
  return `${ruleName(id, host)}/redirect`;
}

export function challengeName(id: string, host: string): string {
  return `${ruleName(id, host)}/challenges`;
}

/** The owner units of a host or of its challenges. Key: as for the claims. */
export const ingressOwnerCell: CellKind<Output> = {
  name: 'ingress-owner',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const table = read.get(hostTableCell, key);
    const { holder, members } = table;
    const challenged = challengedHost(key);
    const host = hostOfKey(key);
    const sources = members.map(({ id }) => sourceOf(id));
    const [first, ...others] = sources;
    if (first === undefined) return { units: [], diagnostics: [] };
    const certificates = certificatesOf(read, host, table);
    const hasGuests = challenged === null && members.some((member) => namespaceOf(member) !== holder);
    const rules = members.map(({ id }) => (challenged === null ? ruleName(id, key) : challengeName(id, host)));
    const redirects = challenged === null && members.some(({ redirect }) => redirect);
    const redirecting = redirects
      ? members.map(({ id, redirect, redirectPlaceholder = '' }, at) =>
          redirect ? redirectName(id, host) + redirectPlaceholder : (rules[at] ?? ''),
        )
      : rules;
    const tls = members[0]?.nginx?.tls === true ? read.get(hostTlsCell, key).tls : undefined;
    const precedence = { rank: 1, createdAt: '', key: host };
    const ports = isPrivateKey(key) ? (['private'] as const) : (['http', 'https'] as const);
    const units = ports.flatMap((port) => {
      const listener = read.get(ingressPortCell, port);
      if (listener === null) return [];
      const content = ownerContent(listener, precedence, port === 'http' ? redirecting : rules);
      if (members[0]?.nginx !== undefined) Object.assign(content, { normalizesPaths: true }, members[0].nginx.balancer);
      if (challenged !== null) content.challenges = true;
      else if (port === 'https') content.certificates = certificates;
      if (port === 'https' && hasGuests) content.certifiers = certifiersOf(read, host, members);
      if (port === 'https' && tls !== undefined) content.tls = tls;
      const name = unitName('owner', 'Ingress', port, `${host}${challenged === null ? '' : '/challenges'}`);
      return [emit('owner', name, content, [first, ...others])];
    });
    const closed = members.flatMap((member) => closedRule(member, host));
    return { units: units.concat(closed), diagnostics: noFindings };
  },
};

type ClosedShare = Pick<PathContent, 'path' | 'pathPrefix'>[];

/** Paths without an older claim, and all remaining ones if the Ingress has the default backend. */
function closedShare({ places }: IngressHostClaim, lost: HostMember['lost'], fallback: boolean): ClosedShare {
  const kept = places.filter(({ at }) => lost[at] === undefined).map(({ key }) => key);
  const paths = kept.map((key) => {
    const path = key.slice(key.indexOf(' ') + 1);
    return key.startsWith('Exact ') ? { path, pathPrefix: '' } : { path: '', pathPrefix: path };
  });
  return fallback ? [...paths, { path: '', pathPrefix: '' }] : paths;
}

/** All rules of a host have the same names, so that an alias cannot bypass a path of any Ingress. */
export function namesOf(host: string, { nginx }: HostMember): HostMatch[] {
  return [host, ...(nginx?.aliases ?? [])].flatMap(hostMatches);
}

function closedRule(member: HostMember, host: string): CompiledUnit[] {
  const { id, closed } = member;
  if (closed === null) return [];
  const paths = closed.map((path): PathContent => ({ ...openPath, ...path, pipeline: null }));
  const content: RuleContent = { hosts: namesOf(host, member), ipFilter: null, paths };
  return [emit('rule', ruleName(id, host), content, [sourceOf(id)])];
}

/** The owner only depends on which Ingresses take part. Their content is in their rules. */
function sourceOf(id: string): Source {
  return { origin: memberOrigin(id), inputs: digest(id) };
}

/** The TLS settings of a host. Only read if an Ingress of the host has such settings. Key: as for the claims. */
const hostTlsCell: CellKind<HostTlsReading> = {
  name: 'ingress-host-tls',
  level: levels.servers,
  same: sameValue,
  compute(key, read) {
    const { holder, members } = read.get(hostTableCell, key);
    return hostTlsOf(read, hostOfKey(key), holder, members);
  },
};

/** Findings for a member whose TLS settings do not apply to its host, or whose paths lack the redirect to HTTPS. */
export function hostTlsFindings(read: Reader, key: string, member: HostMember, { object, path }: Place): Diagnostic[] {
  const all = member.nginx?.tls === true ? read.get(hostTlsCell, key).diagnostics : [];
  const own = all.filter((finding) => memberId(finding.object) === member.id);
  if (member.securedGuest === undefined) return own;
  const message = `${memberTitle(member.securedGuest)} has TLS for ${hostOfKey(key)}, but its namespace does not hold the host, so plain HTTP requests for these paths are not redirected to HTTPS; set \`tls\` for the host here, or in the namespace that holds it`;
  return [...own, diagnostic('NotRedirected', object, path, message)];
}

function certificatesOf(read: Reader, host: string, { holder, members }: HostTable): string[] {
  const secrets = new Set(members.flatMap((member) => member.secrets));
  const carried = [...secrets].filter((secret) => read.get(secretCarrierCell, secret) === host);
  return bounded(carried, maxCertificates, (secret) => secret.startsWith(`${holder}/`))
    .toSorted()
    .map((secret) => {
      read.hold(certificateCell, secret);
      return certificateOfSecret(secret);
    });
}
