// The hosts of the TLS entries of an Ingress. Computed in linear time and cached, because an Ingress can have
// thousands of rules and entries, and must not delay others. tls.ts decides between several Ingresses with the same host.

import type { IngressSpec, IngressTls } from '../resources/ingress.ts';
import { wwwCounterpart } from '../nginx/compile/claims.ts';

interface TlsHosts {
  /** Hosts of the rules, without duplicates. */
  readonly ruled: readonly string[];
  /** Hosts and wildcards of all entries. */
  readonly configured: ReadonlySet<string>;
  /** Hosts by name of their Secret. If several entries have the same host, the last one is used. */
  readonly bySecret: ReadonlyMap<string, readonly string[]>;
  /** By name of the Secret: the hosts for which a later entry takes precedence. */
  readonly overridden: ReadonlyMap<string, readonly string[]>;
}

const known = new WeakMap<IngressSpec, TlsHosts>();

/** An entry without hosts applies to all hosts of the rules. */
export function tlsHostsOf(spec: IngressSpec, { hosts }: IngressTls): readonly string[] {
  return hosts.length > 0 ? hosts : read(spec).ruled;
}

/**
 * Hosts by name of their Secret. Includes hosts of rules that only match a wildcard entry, because the certificate for a
 * host is selected by its rule, not by the wildcard.
 */
export function certifiedHosts(spec: IngressSpec): ReadonlyMap<string, readonly string[]> {
  return read(spec).bySecret;
}

/** By name of the Secret: the hosts of its TLS entries for which a later entry takes precedence. */
export function overriddenHosts(spec: IngressSpec): ReadonlyMap<string, readonly string[]> {
  return read(spec).overridden;
}

export function coveredByTls(spec: IngressSpec, host: string): boolean {
  const { configured } = read(spec);
  return configured.has(host) || configured.has(wildcardOf(host));
}

/** The most Secrets to try for a host without a TLS entry. It is bounded because every such host tries each one. */
const maxCandidates = 16;

/** For unlisted hosts and aliases, ingress-nginx takes the first valid one of the Secrets named in `secrets`. */
export function unlistedHosts(spec: IngressSpec): {
  readonly hosts: ReadonlySet<string>;
  readonly secrets: readonly string[];
} {
  if (spec.nginx?.isNginxClass !== true || spec.tls.length === 0) return noneUnlisted;
  const { route } = spec.nginx;
  const { ruled, bySecret } = read(spec);
  const names = [...ruled, ...route.aliases, ...ruled.flatMap((host) => wwwCounterpart(route, host) ?? [])];
  const hosts = new Set(names.filter((host) => !coveredByTls(spec, host)));
  return { hosts, secrets: [...bySecret.keys()].slice(0, maxCandidates) };
}

const noneUnlisted = { hosts: new Set<string>(), secrets: [] };

function read(spec: IngressSpec): TlsHosts {
  if (spec.tls.length === 0) return withoutTls;
  const found = known.get(spec);
  if (found !== undefined) return found;
  const computed = tlsHosts(spec);
  if (isWorthCaching(spec)) known.set(spec, computed);
  return computed;
}

/** `ruled` is only read for a TLS entry, so it can be empty here. */
const withoutTls: TlsHosts = { ruled: [], configured: new Set(), bySecret: new Map(), overridden: new Map() };

/** The tables of a small Ingress are rebuilt in microseconds, and would take more memory than the Ingress itself. */
export function isWorthCaching({ rules, tls }: IngressSpec): boolean {
  const few = 4;
  return (
    rules.length + tls.length > few ||
    rules.some(({ paths }) => paths.length > few) ||
    tls.some(({ hosts }) => hosts.length > few)
  );
}

/**
 * A TLS entry without hosts applies to every rule, so only the last few such entries count. Four are enough for an old
 * and a new certificate with each of two key types.
 */
const maxEntriesWithoutHosts = 4;

function tlsHosts({ rules, tls }: IngressSpec): TlsHosts {
  const ruled = [...new Set(rules.flatMap(({ host }) => (host === '' ? [] : [host])))];
  const configured = new Set<string>();
  const secrets = new Map<string, string>();
  // The last entry without hosts replaces earlier ones.
  const forAll = tls.findLast(({ hosts, secretName }) => hosts.length === 0 && secretName !== '');
  if (tls.some(({ hosts }) => hosts.length === 0)) for (const host of ruled) configured.add(host);
  for (const entry of tls) {
    for (const host of entry.hosts) configured.add(host);
    if (entry.secretName === '') continue;
    const hosts = entry === forAll ? ruled : entry.hosts;
    for (const host of hosts) secrets.set(host, entry.secretName);
  }
  for (const host of ruled) {
    const byWildcard = secrets.get(wildcardOf(host));
    if (byWildcard !== undefined && !secrets.has(host)) secrets.set(host, byWildcard);
  }
  const bySecret = new Map<string, string[]>();
  for (const { secretName } of tls) if (secretName !== '') bySecret.set(secretName, []);
  for (const [host, secret] of secrets) bySecret.get(secret)?.push(host);
  const overridden = new Map<string, string[]>();
  const withoutHosts = new Set(tls.filter(({ hosts }) => hosts.length === 0).slice(-maxEntriesWithoutHosts));
  for (const entry of tls) {
    for (const host of withoutHosts.has(entry) ? ruled : entry.hosts) {
      if (secrets.get(host) !== entry.secretName) overridden.getOrInsertComputed(entry.secretName, () => []).push(host);
    }
  }
  return { ruled, configured, bySecret, overridden };
}

export function wildcardOf(host: string): string {
  return `*${host.slice(host.indexOf('.'))}`;
}
