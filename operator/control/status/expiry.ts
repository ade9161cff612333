// Finds certificates, CAs and revocation lists that have expired or expire soon, and certificates that a proxy rejects.
// This is the only time-dependent part of status. It uses the table's clock and runs when a unit arrives and on each
// clock tick. A finding gives the date rather than the days left, so its text stays stable.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import {
  type Expiring,
  expiringIn,
  expiringCredentials,
  isRenewalOverdue,
} from '#proxy/common/contract/units/expiring.ts';
import type { AnyUnit, Origin, Unit } from '#proxy/common/contract/units/units.ts';
import { ManyMap } from '#proxy/common/primitives/collections.ts';
import type { Period } from '#proxy/common/primitives/crypto/validity.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import { keyOf } from '#operator/resources/object.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { parseCertificate } from '#proxy/common/contract/units/names.ts';

type Notice = Pick<Diagnostic, 'code' | 'path' | 'message'>;

/** The certificates, CAs and revocation lists that an object uses, as the compiler has recorded them. */
interface ExpiryFacts {
  readonly expiring?: readonly Expiring[];
  /** The certificate units that the object uses without being their origin, as an Ingress does. */
  readonly certificates?: readonly string[];
}

interface Watched {
  /** Null for what the operator uses itself, such as the CA of a service registry. */
  readonly unit: AnyUnit | null;
  readonly expiring: readonly Expiring[];
  notices: readonly Notice[];
}

export class ExpiryWatch {
  private readonly now: () => number;
  /** By the name of the unit, or else by the key of the object. */
  private readonly watched = new Map<string, Watched>();
  private readonly byObject = new ManyMap();
  /** The `certificates` in the facts of each object, and the reverse. */
  private readonly used = new ManyMap();
  private readonly users = new ManyMap();
  /** The units that any proxy rejected at the last update. */
  private rejected: ReadonlySet<string> = new Set();

  constructor(now: () => number) {
    this.now = now;
  }

  /** Adds to `dirty` the objects whose findings may have changed. */
  take(delta: CompileDelta, dirty: Set<string>): void {
    for (const name of delta.removes) {
      this.markDirty(name, dirty);
      this.forget(name, dirty);
    }
    for (const { unit } of delta.upserts)
      this.watch(unit.name, { unit, expiring: expiringIn(unit), notices: [] }, dirty);
    for (const [key, facts] of delta.facts ?? []) {
      const { expiring = [], certificates = [] }: ExpiryFacts = facts ?? {};
      this.setUsed(key, certificates, dirty);
      this.watch(key, { unit: null, expiring, notices: [] }, dirty);
    }
  }

  /** Checks all dates against the current time. */
  look(dirty: Set<string>): void {
    const now = this.now();
    for (const [name, watched] of this.watched) {
      const notices = noticesOf(watched, now);
      if (sameValue(notices, watched.notices)) continue;
      watched.notices = notices;
      this.markDirty(name, dirty);
    }
  }

  /** Adds to `dirty` the objects for which the acks of these units may have added or removed a rejection. */
  takeAcks(acked: Iterable<string>, { sessions }: AckState, dirty: Set<string>): void {
    const before = this.rejected;
    this.rejected = new Set(sessions.flatMap(({ rejected }) => [...rejected.keys()]));
    for (const name of acked) if (this.rejected.has(name)) this.markDirty(name, dirty);
    for (const name of before) if (!this.rejected.has(name)) this.markDirty(name, dirty);
  }

  findings(object: Origin, { sessions }: AckState): Diagnostic[] {
    const key = keyOf(object);
    const names = [...this.byObject.of(key), ...this.used.of(key)];
    if (names.length === 0) return [];
    const unitOf = (name: string) => this.watched.get(name)?.unit;
    const rejecting = sessions.filter(({ rejected }) => rejected.size > 0);
    const notices = names.flatMap((name) =>
      (this.watched.get(name)?.notices ?? []).concat(rejectionsOf(unitOf(name), rejecting)),
    );
    // The pools of one object often have the same CA.
    const distinct = new Map(notices.map((notice) => [`${notice.path} ${notice.message}`, notice]));
    return [...distinct]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([, { code, path, message }]) => diagnostic(code, object, path, message));
  }

  private setUsed(key: string, certificates: readonly string[], dirty: Set<string>): void {
    if (this.used.has(key) || certificates.length > 0) dirty.add(key);
    for (const name of this.used.of(key)) {
      this.used.remove(key, name);
      this.users.remove(name, key);
    }
    for (const name of certificates) {
      this.used.add(key, name);
      this.users.add(name, key);
    }
  }

  private watch(name: string, watched: Watched, dirty: Set<string>): void {
    const before = this.watched.get(name)?.notices ?? [];
    this.forget(name, dirty);
    const { unit, expiring } = watched;
    // An empty certificate is unusable, which has already been reported.
    const isCertificate = unit?.kind === 'certificate' && unit.content.certificate !== '';
    if (isCertificate || expiring.length > 0) {
      watched.notices = noticesOf(watched, this.now());
      this.watched.set(name, watched);
    }
    for (const key of this.originsOf(name)) {
      this.byObject.add(key, name);
      dirty.add(key);
    }
    // Thousands of Ingresses may share a certificate, and each new host changes its unit, but not their findings.
    if (this.rejected.has(name) || !sameValue(before, watched.notices)) this.markDirty(name, dirty);
  }

  private forget(name: string, dirty: Set<string>): void {
    for (const key of this.originsOf(name)) {
      this.byObject.remove(key, name);
      dirty.add(key);
    }
    this.watched.delete(name);
  }

  /** Adds to `dirty` the objects that get the findings about this unit. */
  private markDirty(name: string, dirty: Set<string>): void {
    for (const key of [...this.originsOf(name), ...this.users.of(name)]) dirty.add(key);
  }

  private originsOf(name: string): string[] {
    const unit = this.watched.get(name)?.unit;
    return unit === null ? [name] : (unit?.origins.map(keyOf) ?? []);
  }
}

/** Returns the Secret if it is the unit's only origin, as for the certificates of Ingresses and the default certificate. */
function soleSecretOf(unit: AnyUnit | null | undefined): Origin | undefined {
  return unit?.origins.length === 1 ? unit.origins.find(({ kind }) => kind === 'Secret') : undefined;
}

function noticesOf({ unit, expiring }: Watched, now: number): Notice[] {
  if (unit?.kind !== 'certificate') {
    const overdue = expiring.filter((each) => isRenewalOverdue(each, now));
    return overdue.map((each) => endNotice(each, now, { title: expiringCredentials[each.use].title, path: 'spec' }));
  }
  const { content } = unit;
  if (now < content.notBefore) {
    const message = `${titleOf(unit)} is not valid before ${dateOf(content.notBefore)}`;
    return [{ code: 'CertificateExpired', path: pathOf(unit), message }];
  }
  return isRenewalOverdue(content, now) ? [endNotice(content, now, { title: titleOf(unit), path: pathOf(unit) })] : [];
}

function endNotice({ notAfter }: Period, now: number, { title, path }: { title: string; path: string }): Notice {
  return now < notAfter
    ? { code: 'CertificateExpiring', path, message: `${title} expires on ${dateOf(notAfter)}; renew it` }
    : { code: 'CertificateExpired', path, message: `${title} expired on ${dateOf(notAfter)}; renew it` };
}

/** A rejected certificate needs a finding of its own, because the condition Programmed ignores certificate units. */
function rejectionsOf(unit: AnyUnit | null | undefined, sessions: AckState['sessions']): Notice[] {
  if (unit?.kind !== 'certificate') return [];
  return sessions
    .flatMap(({ rejected }) => rejected.get(unit.name) ?? [])
    .map(({ code, message }) => ({
      code,
      path: pathOf(unit),
      message: `a proxy cannot use ${titleOf(unit)}: ${message}`,
    }));
}

function dateOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

function titleOf(unit: Unit<'certificate'>): string {
  const secret = soleSecretOf(unit);
  if (secret !== undefined) return `the certificate in Secret ${secret.namespace}/${secret.name}`;
  const [name] = unit.content.names;
  return name === undefined ? 'the certificate' : `the certificate of ${name}`;
}

/** The field that holds the certificate, taken from the end of its unit's name. */
function pathOf({ name, origins }: Unit<'certificate'>): string {
  const { path } = parseCertificate(name);
  // The list `certificate` of an MQTTProxy is compiled like the `certs` of an HTTPServer, with indexes as labels.
  const isInList = origins[0]?.kind === 'MQTTProxy' && path[0] === 'certs';
  return formatPath(isInList ? ['spec', 'certificate', Number(path[1])] : ['spec', ...path]);
}
