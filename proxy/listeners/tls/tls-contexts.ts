// LRU cache of the OpenSSL contexts of a listener. Contexts are created on first use. A replaced certificate gets a new
// context; the others are kept.

import type { SecureContext } from 'node:tls';
import type { CertificateContent } from '#proxy/common/contract/units/units.ts';

/** A new object after each change of the content. */
export interface ServedCertificate {
  readonly name: string;
  readonly content: CertificateContent;
}

/** Maximum number of contexts per listener and thread. Each takes about 30 KB. */
const maxContexts = 1024;

/** Called with +1 for each context that is added, and -1 for each that is removed. */
export type ContextCount = (change: 1 | -1) => void;

interface Kept {
  readonly served: ServedCertificate;
  /** Null if OpenSSL rejects the certificate. */
  readonly context: SecureContext | null;
}

export class TlsContexts {
  private readonly create: (served: ServedCertificate) => SecureContext | null;
  private readonly counted: ContextCount;
  private readonly max: number;
  private closed = false;
  /** By unit name, least recently used first. */
  private readonly kept = new Map<string, Kept>();

  constructor(create: (served: ServedCertificate) => SecureContext | null, counted: ContextCount, max = maxContexts) {
    this.create = create;
    this.counted = counted;
    this.max = max;
  }

  get size(): number {
    return this.kept.size;
  }

  of(served: ServedCertificate): SecureContext | null {
    const { name } = served;
    const known = this.kept.get(name);
    if (known !== undefined) this.kept.delete(name);
    if (known?.served === served) {
      this.kept.set(name, known);
      return known.context;
    }
    if (known === undefined) this.makeRoom();
    const context = this.create(served);
    this.kept.set(name, { served, context });
    return context;
  }

  /** Drops the contexts of deleted and replaced certificates, so that their private keys do not stay in memory. */
  dropOutdated(find: (name: string) => ServedCertificate | null): void {
    for (const [name, { served }] of this.kept) {
      if (find(name) === served) continue;
      this.kept.delete(name);
      if (!this.closed) this.counted(-1);
    }
  }

  /** Stops counting, because the listener has a new policy or was removed. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    for (let left = this.kept.size; left > 0; left--) this.counted(-1);
    this.kept.clear();
  }

  private makeRoom(): void {
    const [unused] = this.kept.keys();
    if (this.kept.size >= this.max && unused !== undefined) this.kept.delete(unused);
    else if (!this.closed) this.counted(1);
  }
}
