// The certificates of a data thread, and for each listener a table that finds them by host name. A changed certificate is
// replaced in place, and only its names are updated. If a unit is removed while an owner still refers to it, its Secret was
// probably deleted, so the last certificate is still served.

import type { CertificateContent, OwnerContent, Unit } from '#proxy/common/contract/units/units.ts';
import { ManyMap, WeakValueMap } from '#proxy/common/primitives/collections.ts';
import { type HostOwner, SniTable } from '#proxy/listeners/tls/sni-table.ts';
import type { CertificateSource } from '#proxy/listeners/tls/tls-acceptor.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';
import { keyTypeOf } from '#proxy/common/primitives/crypto/key-type.ts';
import type { KeySupport } from '#proxy/listeners/tls/client-support.ts';

/** Certificates that an owner has added to its listener. */
interface Held {
  readonly listener: string;
  readonly order: string;
  readonly isGateway: boolean;
  readonly certificates: readonly string[];
}

export class Certificates {
  private readonly ownerOf: (listener: string, host: string) => HostOwner | null;
  private readonly served = new Map<string, ServedCertificate>();
  /** By listener. A table lives for as long as an entry of `held` refers to it. */
  private readonly tables = new WeakValueMap<SniTable>();
  private readonly held = new Map<string, Held & { readonly table: SniTable }>();
  /** Owners by certificate. */
  private readonly holders = new ManyMap();
  /** Still served although their units were removed. */
  private readonly missing = new Set<string>();

  constructor(ownerOf: (listener: string, host: string) => HostOwner | null) {
    this.ownerOf = ownerOf;
  }

  /** Null if the unit was removed. */
  set(name: string, content: CertificateContent | null): void {
    if (content === null && this.holders.has(name)) {
      if (this.served.has(name)) this.missing.add(name);
      return;
    }
    this.missing.delete(name);
    const { names = [], fallbackNames } = this.served.get(name)?.content ?? {};
    const owners = this.holders.of(name);
    for (const owner of owners) this.held.get(owner)?.table.remove(names, name, owner, fallbackNames);
    if (content === null) {
      this.served.delete(name);
      return;
    }
    this.served.set(name, { name, content });
    for (const owner of owners) this.index(owner, name);
  }

  setOwner({ name, content }: Pick<Unit<'owner'>, 'name' | 'content'>): void {
    const { certificates = [], listener } = content;
    this.hold(name, { listener, certificates, order: orderOf(content), isGateway: content.serverNames !== undefined });
  }

  /** An MQTT listener has no owners, and names its certificates itself. */
  setListener({ name, content: { mqtt } }: Unit<'listener'>): void {
    if (mqtt !== undefined)
      this.hold(name, { listener: name, certificates: mqtt.certificates, order: '', isGateway: false });
  }

  private hold(name: string, held: Held): void {
    const former = this.withdraw(name);
    const { certificates } = held;
    if (certificates.length === 0) return this.forget(former);
    this.held.set(name, { ...held, table: this.table(held.listener) });
    for (const certificate of certificates) {
      this.holders.add(certificate, name);
      this.index(name, certificate);
    }
    this.forget(former);
  }

  removeOwner(name: string): void {
    this.forget(this.withdraw(name));
  }

  /** Returns the certificates that the owner had added. */
  private withdraw(name: string): readonly string[] {
    const held = this.held.get(name);
    if (held === undefined) return [];
    this.held.delete(name);
    for (const certificate of held.certificates) {
      const { names = [], fallbackNames } = this.served.get(certificate)?.content ?? {};
      held.table.remove(names, certificate, name, fallbackNames);
      this.holders.remove(certificate, name);
    }
    return held.certificates;
  }

  /** Drops certificates whose unit was removed and that no owner refers to any more. */
  private forget(certificates: readonly string[]): void {
    for (const name of certificates) {
      if (this.missing.has(name) && !this.holders.has(name)) this.set(name, null);
    }
  }

  table(listener: string): SniTable {
    return this.tables.getOrInsert(listener, () => new SniTable((host) => this.ownerOf(listener, host)));
  }

  source(listener: string): CertificateSource {
    return {
      select: (host, now, supports) => {
        const first = this.served.get(this.table(listener).select(host) ?? '');
        return first === undefined ? null : this.suitable(listener, first, { host, now, supports });
      },
      find: (unit, now) => {
        const first = this.served.get(unit) ?? null;
        if (first === null || now === undefined) return first;
        return this.suitable(listener, first, { host: first.content.names[0] ?? '', now, supports: undefined });
      },
      hasKeyChoice: () => this.table(listener).hasKeyChoice(),
      isServed: (host) => this.ownerOf(listener, host) !== null,
    };
  }

  /** `first`, unless it does not suit the handshake and another certificate for the host does. */
  private suitable(listener: string, first: ServedCertificate, handshake: Handshake): ServedCertificate {
    if (suits(first, handshake)) return first;
    const others = this.table(listener).alternatives(handshake.host, first.name);
    return others.flatMap((name) => this.served.get(name) ?? []).find((other) => suits(other, handshake)) ?? first;
  }

  private index(owner: string, certificate: string): void {
    const held = this.held.get(owner);
    const served = this.served.get(certificate);
    if (held === undefined || served === undefined) return;
    const place = String(held.certificates.indexOf(certificate)).padStart(6, '0');
    const { names, fallbackNames, key } = served.content;
    const use = {
      certificate,
      owner,
      order: `${held.order} ${place}`,
      isGateway: held.isGateway,
      keyType: keyTypeOf(key),
    };
    held.table.add(names, use, fallbackNames);
  }
}

interface Handshake {
  readonly host: string;
  /** Milliseconds since 1970. */
  readonly now: number;
  readonly supports: KeySupport | undefined;
}

function suits({ content }: ServedCertificate, { now, supports }: Handshake): boolean {
  return content.notBefore <= now && now < content.notAfter && (supports?.(keyTypeOf(content.key)) ?? true);
}

/** Sorts in order of precedence. */
function orderOf({ precedence: { rank, createdAt, key } }: OwnerContent): string {
  return `${rank} ${createdAt} ${key}`;
}
