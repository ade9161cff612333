// Certificates of Ingresses, from Secrets in their namespace. Each Secret has one certificate unit. If several Ingresses of a
// namespace have a TLS entry for the same host, the oldest has precedence, and those with a rule for the host go before others.
// Only one owner unit lists the certificate, because thousands of hosts may share it.
//
// A host gets the certificate of its holder (holder.ts). A guest's certificate serves only if clients would otherwise get none
// that is valid for the host: a guest could provide a self-signed one, which clients would reject. A namespace without a rule
// for the host never provides its certificate, unless no namespace has such a rule.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { type Place, defaultSecret } from '#operator/compile/engine/inputs.ts';
import { defaultCertificateFindings } from '#operator/compile/listeners/default-certificate.ts';
import { coversHost, secretFault, secretNamesCell } from '#operator/compile/listeners/secret-pairs.ts';
import { isUnopposed } from '#operator/compile/tenancy/hosts.ts';
import { secretUses, type TlsHostClaim, tlsHostClaims } from './claims.ts';
import { isServed } from './class.ts';
import { holderFirst, holderOf } from './holder.ts';
import { memberNamespace, memberOrigin, memberTitle } from './member-id.ts';
import { servedMembers } from './order.ts';
import { wildcardOf } from './tls-hosts.ts';
import { certificatePlaceholder } from '#operator/compile/unread.ts';
import { about } from '#operator/compile/tenancy/references.ts';

/** The Ingress and the Secret with the certificate for a host, as `id secret`; `` if there is none. Key: a host of a TLS entry. */
const tlsHostCell: CellKind<string> = {
  name: 'ingress-tls-host',
  level: levels.hosts,
  same: (before, after) => before === after,
  compute(host, read) {
    const holder = holderOf(read, host);
    const offers = holderFirst(holder, offersFor(read, host));
    const ruling = new Set(Array.from(servedMembers(read, host), ([, { id }]) => memberNamespace(id)));
    const own = preferred(offers.filter(({ id }) => memberNamespace(id) === holder.namespace));
    const chosen =
      ruling.size === 0 ? (own ?? preferred(offers)) : (guestOffer(read, host, { offers, own, ruling }) ?? own);
    return chosen === undefined ? '' : `${chosen.id} ${chosen.secret}`;
  },
};

/** A Secret that a TLS entry names for a host. */
interface Offer extends TlsHostClaim {
  readonly secret: string;
}

/** The offers of the members that are served and may use the host, sorted by age. */
function offersFor(read: Reader, host: string): Offer[] {
  return [...(read.get(tlsHostClaims, host)?.entries() ?? [])].flatMap(([member, { id, secret: named, ruled }]) => {
    if (!isServed(read, id) || isForeign(read, host, { id, member })) return [];
    const secret = typeof named === 'string' ? named : named.find((one) => isValidFor(read, one, host));
    return secret === undefined ? [] : [{ id, secret, ruled }];
  });
}

/** The first offer of a member that has a rule for the host, or else the first offer. */
function preferred(offers: readonly Offer[]): Offer | undefined {
  return offers.find(({ ruled }) => ruled) ?? offers[0];
}

interface SharedOffers {
  readonly offers: readonly Offer[];
  /** The holder's offer, if the holder has one. */
  readonly own: Offer | undefined;
  /** The namespaces with a rule for the host. */
  readonly ruling: ReadonlySet<string>;
}

/**
 * A guest's offer with a valid certificate. Undefined if clients get a valid certificate anyway: the holder's, or the
 * default certificate if the holder has no usable Secret.
 */
function guestOffer(read: Reader, host: string, { offers, own, ruling }: SharedOffers): Offer | undefined {
  const holder = memberNamespace(own?.id ?? '');
  const guests = offers.filter(({ id }) => memberNamespace(id) !== holder && ruling.has(memberNamespace(id)));
  if (guests.length === 0) return undefined;
  const isOwnUsable = own !== undefined && 'names' in read.get(secretNamesCell, own.secret);
  if (isOwnUsable ? isValidFor(read, own.secret, host) : isDefaultValidFor(read, host)) return undefined;
  return preferred(guests.filter(({ secret }) => isValidFor(read, secret, host)));
}

/**
 * The namespaces whose certificates proxies may use for a host, in order of precedence. Proxies also know certificates
 * that no TLS entry names for the host, such as wildcards and those from ACME, and they know which have expired.
 * `members` are sorted by age.
 */
export function certifiersOf(read: Reader, host: string, members: readonly { readonly id: string }[]): string[] {
  const holder = holderOf(read, host);
  const namespaces = new Set([holder.namespace, ...holderFirst(holder, members).map(({ id }) => memberNamespace(id))]);
  const usesDefault = isDefaultValidFor(read, host) && read.get(tlsHostCell, host) === '';
  return usesDefault ? [holder.namespace] : [...namespaces];
}

/**
 * Whether another tenant holds the host, with an object of any kind. Wildcards are exempt, because a wildcard
 * certificate also covers the tenant's own names.
 */
function isForeign(read: Reader, host: string, { id, member }: { id: string; member: string }): boolean {
  const claimant = { object: memberOrigin(id), createdAt: member.slice(0, member.indexOf(' ')) };
  return !host.startsWith('*') && !isUnopposed(read, claimant, { kind: 'exact', value: host });
}

/** For a host without a TLS entry: whether a certificate of the Ingress, or the default one, is valid for it. */
export function hasCertificate(read: Reader, id: string, host: string): boolean {
  return read.get(tlsHostCell, host).startsWith(`${id} `) || isDefaultValidFor(read, host);
}

function isDefaultValidFor(read: Reader, host: string): boolean {
  const defaultCertificate = read.get(defaultSecret, '');
  return defaultCertificate !== null && isValidFor(read, defaultCertificate, host);
}

/** For a host without a TLS entry: the placeholder of an unread certificate that may be valid for it, or ``. */
export function unreadCertificate(read: Reader, id: string, host: string): string {
  const claims = Array.from(read.get(tlsHostClaims, host)?.entries() ?? [], ([, claim]) => claim);
  const secrets = [
    ...claims.filter((claim) => claim.id === id).flatMap(({ secret }) => secret),
    read.get(defaultSecret, '') ?? [],
  ];
  const unusable = secrets.flat().filter((secret) => 'code' in read.get(secretNamesCell, secret));
  return unusable.flatMap((secret) => certificatePlaceholder(read, secret) ?? [])[0] ?? '';
}

function isValidFor(read: Reader, secret: string, host: string): boolean {
  const reading = read.get(secretNamesCell, secret);
  return 'names' in reading && coversHost(reading.names, host);
}

interface SecretUseState {
  /** Hosts for which the certificate is served. */
  readonly names: readonly string[];
  /** Hosts and wildcards for which another Secret takes precedence. */
  readonly fallbackNames: readonly string[];
  /** Host whose owner lists the unit. Null if the certificate is not used. */
  readonly carrier: string | null;
}

/** Key: `namespace/name` of the Secret. */
export const secretUseCell: CellKind<SecretUseState> = {
  name: 'secret-use',
  level: levels.hostTables,
  same: sameValue,
  compute(secret, read) {
    const names = new Set<string>();
    const fallbackNames = new Set<string>();
    let carrier: string | null = null;
    for (const [, use] of read.get(secretUses, secret)?.entries() ?? []) {
      if (!isServed(read, use.id)) continue;
      carrier ??= use.carrier;
      for (const host of use.hosts) {
        const [id = '', chosen] = read.get(tlsHostCell, host).split(' ');
        if (id === use.id && chosen === secret) names.add(host);
        else if (chosen !== secret && id !== '') fallbackNames.add(host);
      }
    }
    // A wildcard certificate can also stand in for the hosts of other entries. The unit only keeps the names that it covers.
    for (const wildcard of Array.from(names, wildcardOf)) if (!names.has(wildcard)) fallbackNames.add(wildcard);
    return { names: [...names].toSorted(), fallbackNames: [...fallbackNames].toSorted(), carrier };
  },
};

/** A cell of its own, so that one more host of a wildcard certificate does not compile the owners of all others. */
export const secretCarrierCell: CellKind<string | null> = {
  name: 'secret-carrier',
  level: levels.servers,
  same: Object.is,
  compute: (secret, read) => read.get(secretUseCell, secret).carrier,
};

interface SecretPlace extends Place {
  /** `namespace/name`. */
  readonly secret: string;
}

/** Maximum number of names in a message. */
const maxNamesShown = 8;

/** For hosts whose certificate another Ingress provides. The message names that Ingress, but not its Secret. */
export function lostHosts(read: Reader, id: string, hosts: readonly string[], place: SecretPlace): Diagnostic[] {
  const winners = new Map<string, string[]>();
  for (const host of hosts) {
    const [winner = '', secret = ''] = read.get(tlsHostCell, host).split(' ');
    if (winner === id || secret === place.secret) continue;
    const lost = winners.get(winner);
    if (lost === undefined) winners.set(winner, [host]);
    else lost.push(host);
  }
  return [...winners].slice(0, maxNamesShown).map(([winner, lost]) => {
    const more = lost.length > maxNamesShown ? ` and ${lost.length - maxNamesShown} more` : '';
    const named = `${lost.slice(0, maxNamesShown).join(', ')}${more}`;
    const message =
      winner === ''
        ? `${named} ${lost.length === 1 ? 'belongs' : 'belong'} to another namespace, so clients do not get this certificate there`
        : `${memberTitle(winner)} also has a certificate for ${named} and takes precedence, so clients get that one`;
    return diagnostic('HostConflict', place.object, place.path, message);
  });
}

interface SecretUse {
  readonly hosts: readonly string[];
  /** cert-manager creates the Secret. */
  readonly issued: boolean;
}

export function secretFindings(read: Reader, key: string, { hosts, issued }: SecretUse, place: Place): Diagnostic[] {
  const reading = read.get(secretNamesCell, key);
  if ('code' in reading && reading.code === 'SecretNotFound' && issued) {
    const message = `cert-manager has not created Secret ${key} yet; if it does not appear, \`kubectl describe certificate\` shows why`;
    return [diagnostic('SecretPending', place.object, place.path, about(`Secret/${key}`, message))];
  }
  if ('code' in reading) return secretFault(reading, place);
  const uncovered = hosts.filter((host) => !coversHost(reading.names, host));
  if (uncovered.length === 0) return [];
  const message = `the certificate in Secret ${key} is not valid for ${uncovered.slice(0, 8).join(', ')}; its names are ${reading.names.slice(0, 8).join(', ')}`;
  return [diagnostic('CertificateNameMismatch', place.object, place.path, message)];
}

/**
 * Warns about the hosts of a TLS entry without `secretName` that the default certificate does not cover. A host is
 * skipped if a TLS entry of any Ingress supplies its certificate.
 */
export function secretlessFindings(read: Reader, hosts: readonly string[], place: Place): Diagnostic[] {
  const relying = hosts.filter((host) => [host, wildcardOf(host)].every((name) => read.get(tlsHostCell, name) === ''));
  return defaultCertificateFindings(read, relying, { ...place, remedy: 'set `secretName`' });
}
