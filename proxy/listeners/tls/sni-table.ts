// Selects the certificate for a server name (SNI): an exact match, else a wildcard for one label (RFC 9525 6.3), else the
// default certificate of the listener. The owner of the host has precedence, then other owners in its namespace, in order.
// Certificates from other namespaces are only used for hosts without an owner: anyone can create a certificate for any name,
// and clients would reject it where the default one may be valid. A lookup takes two map accesses and the owner of the host,
// regardless of the number of certificates. The runtime updates the table with owners and certificates.

export interface HostOwner {
  /** Name of its unit. */
  readonly name: string;
  readonly namespace: string;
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
}

export class SniTable {
  private readonly ownerOf: (host: string) => HostOwner | null;
  private readonly exact = new Map<string, Use[]>();
  /** `.a.io` for `*.a.io`. */
  private readonly wildcard = new Map<string, Use[]>();

  constructor(ownerOf: (host: string) => HostOwner | null) {
    this.ownerOf = ownerOf;
  }

  add(names: readonly string[], use: Use): void {
    for (const name of names) {
      const [map, key] = this.placeOf(name);
      const uses = [...(map.get(key) ?? []), use];
      map.set(
        key,
        uses.toSorted((a, b) => (a.order < b.order ? -1 : 1)),
      );
    }
  }

  remove(names: readonly string[], certificate: string, owner: string): void {
    for (const name of names) {
      const [map, key] = this.placeOf(name);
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
    const near = (use: Use): boolean => use.certificate.startsWith(`certificate/${owner.namespace}/`);
    const found = exact?.find(own) ?? wildcard?.find(own) ?? exact?.find(near) ?? wildcard?.find(near);
    if (found !== undefined || owner.isGateway !== true) return found?.certificate ?? null;
    return (exact?.find(isOfGateway) ?? wildcard?.find(isOfGateway))?.certificate ?? null;
  }

  private placeOf(name: string): [Map<string, Use[]>, string] {
    return name.startsWith('*.') ? [this.wildcard, name.slice(1)] : [this.exact, name];
  }
}
