// Units too large for one message. The operator announces them by content digest, and the proxy requests those it
// lacks, receiving the JSON in pieces. Every replica serialises a unit identically, so an interrupted transfer can
// resume at any replica.
//
// All proxies request a new unit at about the same time, so its JSON is built once and kept for a while in a bounded
// cache.

import type { CompiledUnit } from '#operator/compile/result.ts';
import { maxUnitBytes, type LargeContent, type ToProxy, type WireUnit } from '#proxy/common/contract/messages.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';

/** In characters. Each takes at most three bytes in a message, so a piece always fits. */
const pieceLength = 256 * 1024;
const maxKeptSize = 64 * 1024 * 1024;

export function isLarge({ bytes }: CompiledUnit): boolean {
  return bytes > maxUnitBytes;
}

export class LargeUnits {
  /** Characters currently cached. */
  kept = 0;
  /** Characters sent. */
  sent = 0;
  private readonly maxSize: number;
  private readonly digests = new WeakMap<object, LargeContent>();
  /** Least recently used first. */
  private readonly texts = new Map<string, string>();

  constructor(maxSize = maxKeptSize) {
    this.maxSize = maxSize;
  }

  /** The unit as it is announced. */
  announce({ unit }: CompiledUnit): WireUnit & { readonly large: LargeContent } {
    const { kind, name, hash, origins, content } = unit;
    let large = this.digests.get(content);
    if (large === undefined) {
      const text = canonicalJson(content);
      large = { digest: shortDigest(text), length: text.length };
      this.digests.set(content, large);
      this.keep(large.digest, text);
    }
    return { kind, name, hash, origins: [...origins], content: null, large };
  }

  /** The rest of the content, starting at character `from`. */
  *pieces(unit: CompiledUnit, from: number): Generator<ToProxy, void, void> {
    const { digest, length } = this.announce(unit).large;
    for (let at = from; at < length; at += pieceLength) {
      // Looked up for each piece, so that a slow proxy does not keep the text in memory.
      const text = this.textOf(digest, unit).slice(at, at + pieceLength);
      this.sent += text.length;
      yield { type: 'piece', digest, from: at, text };
    }
  }

  private textOf(digest: string, { unit }: CompiledUnit): string {
    const text = this.texts.get(digest) ?? canonicalJson(unit.content);
    this.keep(digest, text);
    return text;
  }

  private keep(digest: string, text: string): void {
    if (this.texts.delete(digest)) this.kept -= text.length;
    this.texts.set(digest, text);
    this.kept += text.length;
    for (const [oldest, { length }] of this.texts) {
      if (this.kept <= this.maxSize || this.texts.size === 1) return;
      this.texts.delete(oldest);
      this.kept -= length;
    }
  }
}
