// Selects the certificate for a server name (SNI): an exact match, else a wildcard for one label (RFC 9525 6.3), else the
// default certificate of the listener. The owner of the host has precedence, then other owners in its namespace, in order.
// Certificates from other namespaces are only used for hosts without an owner, or if the owner lists those namespaces
// in `guests`. The reason is that anyone can create a certificate for any name, and clients would reject it where the
// default one may be valid. A lookup takes two map accesses and the owner of the host, regardless of the number of
// certificates. The runtime updates the table with owners and certificates.

import { scopeOfUnit } from '#proxy/common/contract/units/names.ts';

export interface HostOwner {
  /** Name of its unit. */
  readonly name: string;
  readonly namespace: string;
  /**
   * Set if several namespaces share the host, which `namespace` then holds. The other namespaces whose certificates may
   * stand in for those of the holder.
   */
  readonly guests?: ReadonlySet<string> | undefined;
  /** A Gateway, or an owner that shares the host with a route. It may fall back to any Gateway's certificate. */
  readonly isGateway?: boolean;
  /** Across tenants: whether the certificates of a Gateway may be used, given the name of its unit. */
  readonly accepts?: (gateway: string) => boolean;
}

/** An owner that uses a certificate, and its precedence among certificates with the same name. */
interface Use {
  readonly certificate: string;
  readonly owner: string;
  /** Sort key. */
  readonly order: string;
  readonly isGateway?: boolean;
  readonly keyType?: string;
}

export class SniTable {
  private readonly ownerOf: (host: string) => HostOwner | null;
  private readonly exact = new Map<string, Use[]>();
  /** `.a.io` for `*.a.io`. */
  private readonly wildcard = new Map<string, Use[]>();
  /** By `NAMESPACE NAME`, where the name may be a wildcard: certificates that are only alternatives to the selected one. */
  private readonly fallbacks = new Map<string, Use[]>();
  /** All types of key that were ever added. Most ports have one, and need no search for mixed ones. */
  private readonly keyTypes = new Set<string | undefined>();
  /** The result of hasKeyChoice(). Null if the table has changed since. */
  private hasMixedKeys: boolean | null = null;

  constructor(ownerOf: (host: string) => HostOwner | null) {
    this.ownerOf = ownerOf;
  }

  add(names: readonly string[], use: Use, fallbackNames: readonly string[] = []): void {
    this.hasMixedKeys = null;
    this.keyTypes.add(use.keyType);
    for (const [map, key] of this.placesOf(use.certificate, names, fallbackNames)) {
      const uses = [...(map.get(key) ?? []), use];
      map.set(
        key,
        uses.toSorted((a, b) => (a.order < b.order ? -1 : 1)),
      );
    }
  }

  remove(names: readonly string[], certificate: string, owner: string, fallbackNames: readonly string[] = []): void {
    this.hasMixedKeys = null;
    for (const [map, key] of this.placesOf(certificate, names, fallbackNames)) {
      const rest = (map.get(key) ?? []).filter((use) => use.certificate !== certificate || use.owner !== owner);
      if (rest.length === 0) map.delete(key);
      else map.set(key, rest);
    }
  }

  /** Name of the certificate unit, null for the default one. `host` must be lower-case, without a trailing dot. */
  select(host: string): string | null {
    const exact = this.exact.get(host);
    const dot = host.indexOf('.');
    const wildcard = dot > 0 ? this.wildcard.get(host.slice(dot)) : undefined;
    const first = exact?.[0] ?? wildcard?.[0];
    if (first === undefined) return null;
    const owner = this.ownerOf(host);
    if (owner === null) return first.certificate;
    const isOfGateway = (use: Use): boolean => use.isGateway === true && owner.accepts?.(use.owner) !== false;
    const own = (use: Use): boolean => use.owner === owner.name && (use.isGateway !== true || isOfGateway(use));
    const near = (use: Use): boolean => scopeOfUnit(use.certificate) === owner.namespace;
    const find = (test: (use: Use) => boolean): Use | undefined => exact?.find(test) ?? wildcard?.find(test);
    const ofGateway = (): Use | undefined => (owner.isGateway === true ? find(isOfGateway) : undefined);
    const { guests } = owner;
    if (guests === undefined) return (find(own) ?? find(near) ?? ofGateway())?.certificate ?? null;
    // The owner of a shared host also lists the certificates of its guests, which must not precede the holder's.
    const ofHolder = find((use) => own(use) && near(use)) ?? find(near) ?? ofGateway();
    return (ofHolder ?? find((use) => guests.has(scopeOfUnit(use.certificate))) ?? find(own))?.certificate ?? null;
  }

  /** The other certificates for the host: those in the namespace of `selected`, and then those of the guests. */
  alternatives(host: string, selected: string): string[] {
    const namespaces = new Set([scopeOfUnit(selected), ...(this.ownerOf(host)?.guests ?? [])]);
    return [...namespaces].flatMap((namespace) =>
      this.usesOf(host, namespace)
        .map(({ certificate }) => certificate)
        .filter((certificate) => certificate !== selected && scopeOfUnit(certificate) === namespace),
    );
  }

  /** Whether any name has certificates with different types of key. */
  hasKeyChoice(): boolean {
    this.hasMixedKeys ??= this.keyTypes.size > 1 && this.findMixedKeys();
    return this.hasMixedKeys;
  }

  private findMixedKeys(): boolean {
    // Thousands of hosts may share a wildcard that thousands of namespaces have, so each list is searched only once,
    // and a host then compares only the first entries of its lists.
    const isMixed = (uses: readonly Use[]): boolean => uses.some(({ keyType }) => keyType !== uses[0]?.keyType);
    const isMixedFor = (host: string, uses: readonly Use[]): boolean =>
      uses.some(({ certificate }) => isMixed(this.usesOf(host, scopeOfUnit(certificate), 1)));
    for (const [domain, uses] of this.wildcard) if (isMixed(uses) || isMixedFor(`*${domain}`, uses)) return true;
    for (const [host, uses] of this.exact) if (isMixed(uses) || isMixedFor(host, uses)) return true;
    return [...this.fallbacks.values()].some(isMixed);
  }

  private usesOf(host: string, namespace: string, maxOfEach?: number): Use[] {
    const dot = host.indexOf('.');
    const domain = dot > 0 ? host.slice(dot) : '';
    return [
      ...(this.exact.get(host)?.slice(0, maxOfEach) ?? []),
      ...(this.fallbacks.get(`${namespace} ${host}`)?.slice(0, maxOfEach) ?? []),
      ...(this.wildcard.get(domain)?.slice(0, maxOfEach) ?? []),
      ...(this.fallbacks.get(`${namespace} *${domain}`)?.slice(0, maxOfEach) ?? []),
    ];
  }

  private *placesOf(
    certificate: string,
    names: readonly string[],
    fallbackNames: readonly string[],
  ): Generator<[Map<string, Use[]>, string]> {
    for (const name of names) yield name.startsWith('*.') ? [this.wildcard, name.slice(1)] : [this.exact, name];
    for (const name of fallbackNames) yield [this.fallbacks, `${scopeOfUnit(certificate)} ${name}`];
  }
}
