// The proxy's units. `accepted` are running. `rejected` were refused; an accepted unit of the same name keeps running.
// `lastGood` is stored on disk: all accepted units, plus units from disk that cannot run now (a port in use), until
// they are replaced or removed. Contents are packed, because most are read only when a thread restarts.

import { X509Certificate } from 'node:crypto';
import type { LiveChange, Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type Expiring, expiringIn } from '#proxy/common/contract/units/expiring.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { listOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { mayHeal } from '#proxy/runtime/threads/bind-rejection.ts';
import { PackedUnits } from './packed-units.ts';
import type { ApplyResult, UnitTable as SentTable } from '#proxy/runtime/sources/source.ts';
import type { Packed } from '#proxy/runtime/sources/unit-blocks.ts';
import { contextFault } from '#proxy/common/primitives/crypto/key-pair.ts';
import { keyTypeOf } from '#proxy/common/primitives/crypto/key-type.ts';

interface Refused {
  readonly unit: WireUnit;
  readonly rejection: Rejection;
}

/** Loading a certificate takes up to a millisecond, which would delay a start with thousands. Replacements are all checked. */
const maxCheckedAdditions = 200;

export class UnitTable {
  /** Version of the last applied view; `` = none. */
  version = '';
  readonly accepted = new PackedUnits();
  readonly rejected = new Map<string, Refused>();
  /** Expiry of accepted certificates: name → milliseconds since 1970. */
  readonly certificateEnds = new Map<string, number>();
  /** The host names that each accepted certificate covers. */
  readonly certificateNames = new Map<string, readonly string[]>();
  /**
   * The lifetime of each certificate, computed on demand, because parsing every certificate would slow a large change
   * down.
   */
  private readonly certificateLifetimes = new Map<string, number | null>();
  /** The CAs, revocation lists and client certificates of accepted units, with their labels for metrics. */
  readonly expiring = new Map<string, readonly (Expiring & { readonly label: string })[]>();
  /** From disk, and not accepted. */
  private readonly kept = new PackedUnits();

  /** Stores the units from disk, before any of them has been tried. */
  keep(units: Iterable<WireUnit>): void {
    for (const unit of units) this.kept.set(unit);
  }

  /** A snapshot that later changes do not affect. */
  lastGood(): Iterable<Packed> {
    const parts = [this.accepted.snapshot(), this.kept.snapshot()];
    return {
      *[Symbol.iterator]() {
        for (const part of parts) yield* part;
      },
    };
  }

  /** The change without the units that are already accepted unchanged. */
  news(change: UnitChange): UnitChange {
    const upserts = change.upserts.filter((unit) => {
      return this.rejected.has(unit.name) || this.accepted.hashOf(unit.name) !== unit.hash;
    });
    const removes = change.removes.filter((name) => this.accepted.has(name) || this.rejected.has(name));
    return { version: change.version, upserts, removes };
  }

  /**
   * Removes unusable certificates from the change where they would replace a working one, which serves until it
   * expires. The old hash stays too, so the operator resends the unit when the proxy reconnects. Instances of registries
   * that the operator does not know yet are kept as well.
   */
  lasting<C extends LiveChange>(offered: C, wallClock: number): C {
    const complete = (unit: WireUnit): WireUnit =>
      lacksInstances(unit) ? withKeptInstances(unit, this.accepted.get(unit.name)) : unit;
    const loadable = this.rejectUnloadable(offered);
    const change = loadable.upserts.some(lacksInstances)
      ? { ...loadable, upserts: loadable.upserts.map(complete) }
      : loadable;
    const unusable = change.upserts.filter(({ kind, content }) => kind === 'certificate' && isEmpty(content));
    if (unusable.length === 0) return change;
    const ended = unusable.filter(({ name }) => (this.certificateEnds.get(name) ?? 0) <= wallClock);
    const removes = [...change.removes, ...ended.map(({ name }) => name)];
    return { ...change, upserts: change.upserts.filter((unit) => !unusable.includes(unit)), removes };
  }

  /**
   * Moves the certificates that this proxy cannot load from the change to `rejected`. The operator has validated them, but
   * it may be older or have other settings of OpenSSL.
   */
  private rejectUnloadable<C extends LiveChange>(change: C): C {
    let added = 0;
    const upserts = change.upserts.filter((unit) => {
      if (unit.kind !== 'certificate') return true;
      this.rejected.delete(unit.name);
      if (isEmpty(unit.content) || this.accepted.hashOf(unit.name) === unit.hash) return true;
      const fault = this.accepted.has(unit.name) || added++ < maxCheckedAdditions ? loadingFault(unit.content) : null;
      if (fault === null) return true;
      const message = `${fault}, so clients get the previous or the default certificate; replace it`;
      const diagnostics = unit.origins.map((origin) => diagnostic('CertificateInvalid', origin, '', message));
      this.rejected.set(unit.name, { unit, rejection: { unit: unit.name, diagnostics } });
      return false;
    });
    return upserts.length === change.upserts.length ? change : { ...change, upserts };
  }

  apply(change: UnitChange, rejections: readonly Rejection[]): void {
    const refused = new Map(rejections.map((rejection) => [rejection.unit, rejection]));
    for (const name of change.removes) this.remove(name);
    this.accept(acceptedOf(change.upserts, refused));
    for (const unit of refused.size === 0 ? [] : change.upserts) {
      const rejection = refused.get(unit.name);
      if (rejection !== undefined) this.rejected.set(unit.name, { unit, rejection });
    }
    this.version = change.version;
  }

  /** The names of the rejected listeners whose port may become free. */
  unbound(): string[] {
    return [...this.rejected].flatMap(([name, { rejection }]) => (mayHeal(rejection) ? [name] : []));
  }

  applyLive(change: LiveChange): void {
    for (const name of change.removes) this.remove(name);
    this.accept(change.upserts);
  }

  /** The version that a restart may rely on; never that of an incomplete view. */
  get lastGoodVersion(): string {
    return this.rejected.size === 0 ? this.version : '';
  }

  verdict(): ApplyResult {
    return { version: this.version, rejected: [...this.rejected.values()].map(({ rejection }) => rejection) };
  }

  /** Rejected units are reported as they were offered, since resending them would change nothing. */
  sent(): SentTable {
    const entries: Record<string, string> = {};
    for (const [name, hash] of this.accepted.hashes()) entries[name] = hash;
    for (const { unit } of this.rejected.values()) entries[unit.name] = unit.hash;
    return { version: this.version, entries };
  }

  /** The content of a large unit, whether the unit was accepted, rejected or kept from disk. */
  largeContent(digest: string): unknown {
    for (const { unit } of this.rejected.values()) if (unit.large?.digest === digest) return unit.content;
    return this.accepted.largeContent(digest) ?? this.kept.largeContent(digest);
  }

  /** The whole validity period of an accepted certificate, in milliseconds. Null if the unit holds no certificate. */
  certificateLifetime(name: string): number | null {
    return this.certificateLifetimes.getOrInsertComputed(name, () => lifetimeOf(this.accepted.get(name)?.content));
  }

  private accept(units: readonly WireUnit[]): void {
    this.accepted.setAll(units);
    for (const { kind, name, content, origins } of units) {
      this.kept.delete(name);
      this.rejected.delete(name);
      const expiring = expiringIn({ kind, content }).map((each) => {
        const [origin] = origins;
        const holder = origin === undefined ? name : `${origin.namespace}/${origin.name}/${origin.kind}`;
        return Object.assign(each, { label: `${holder}/${each.use}` });
      });
      if (expiring.length > 0) this.expiring.set(name, expiring);
      else this.expiring.delete(name);
      if (kind !== 'certificate') continue;
      this.certificateEnds.set(name, endOf(content));
      this.certificateLifetimes.delete(name);
      this.certificateNames.set(name, listOf(memberOf(content, 'names')).map(String));
    }
  }

  private remove(name: string): void {
    this.accepted.delete(name);
    this.rejected.delete(name);
    this.kept.delete(name);
    this.expiring.delete(name);
    this.certificateEnds.delete(name);
    this.certificateLifetimes.delete(name);
    this.certificateNames.delete(name);
  }
}

/** Returns the same array if nothing was refused, so that its packed form can be reused. */
export function acceptedOf(units: readonly WireUnit[], refused: ReadonlyMap<string, unknown>): readonly WireUnit[] {
  return refused.size === 0 ? units : units.filter(({ name }) => !refused.has(name));
}

// Only the data threads validate contents against a schema.

function isEmpty(content: unknown): boolean {
  return (content as { readonly certificate?: unknown }).certificate === '';
}

function loadingFault(content: unknown): string | null {
  const key = String(memberOf(content, 'key'));
  if (keyTypeOf(key) === 'dsa') return 'no cipher suite works with its DSA key';
  const reason = contextFault({ cert: String(memberOf(content, 'certificate')), key, ca: [] });
  return reason === null ? null : `OpenSSL does not accept it (${reason})`;
}

function endOf(content: unknown): number {
  const { notAfter } = (content ?? {}) as { readonly notAfter?: unknown };
  return typeof notAfter === 'number' ? notAfter : 0;
}

function lifetimeOf(content: unknown): number | null {
  try {
    const { validFromDate, validToDate } = new X509Certificate(String(memberOf(content, 'certificate')));
    return validToDate.getTime() - validFromDate.getTime();
  } catch {
    // The unit of a missing certificate is empty.
    return null;
  }
}

// An operator that has not yet reached a registry sends a pool without its instances. The proxy keeps its current
// instances until the operator has them, so that a restart during a registry outage does not empty any pool.
const schema = unitKinds.endpoints.content;

function lacksInstances({ kind, content }: WireUnit): boolean {
  if (kind !== 'endpoints' || typeof content !== 'object' || content === null || !('discovery' in content))
    return false;
  const { discovery } = content;
  return Array.isArray(discovery) && discovery.some((each?: { readonly known?: unknown }) => each?.known === false);
}

/** Keeps the hash of `offered`, so that the operator resends the unit when it changes. */
function withKeptInstances(offered: WireUnit, running: WireUnit | undefined): WireUnit {
  if (running === undefined) return offered;
  const now = schema.safeParse(offered.content).data;
  const before = schema.safeParse(running.content).data;
  if (now === undefined || before === undefined) return offered;
  const kept = before.addresses.filter(({ from }) => from !== undefined && now.discovery?.[from]?.known === false);
  if (kept.length === 0) return offered;
  // Weights are computed together, so they are not comparable with those of another version.
  const all = [...now.addresses, ...kept];
  const addresses = now.addresses.length === 0 ? all : all.map(({ weight: _weight, ...address }) => address);
  return { ...offered, content: { ...now, addresses } };
}
