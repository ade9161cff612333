// Hashes of units and versions of views.
//
// A view's version is the sum, modulo 2^256, of the hashes of (name, hash) of its units: equal sets give equal
// versions whatever the order, and one changed unit costs one subtraction and one addition, however large the view.

import { sha256Hex, shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import type { Origin, UnitKind } from './units.ts';

/** The hash has 128 bits, in hex. `bytes` is the unit's size as JSON. */
export function measureUnit(...parts: [kind: UnitKind, name: string, content: unknown, origins: readonly Origin[]]): {
  readonly hash: string;
  readonly bytes: number;
} {
  const text = canonicalJson(parts);
  const hash = shortDigest(text);
  return { hash, bytes: Buffer.byteLength(text) + aroundParts };
}

const aroundParts =
  JSON.stringify({ kind: 0, name: 0, hash: '0'.repeat(32), origins: 0, content: 0 }).length - '[0,0,0,0]'.length;

export class ViewVersion {
  private sum = 0n;
  private count = 0;

  add(name: string, hash: string): void {
    this.sum += term(name, hash);
    this.count++;
  }

  remove(name: string, hash: string): void {
    this.sum -= term(name, hash);
    this.count--;
  }

  /** The version of the union of two disjoint sets of units. */
  with(other: ViewVersion): ViewVersion {
    const both = new ViewVersion();
    both.sum = this.sum + other.sum;
    both.count = this.count + other.count;
    return both;
  }

  /** `<count>-<hex>`; the empty view is `0-0`. */
  toString(): string {
    // Reduce only here. A sum of a million terms is just 20 bits longer, and reducing at each step costs more than half
    // of the time.
    return `${this.count}-${BigInt.asUintN(256, this.sum).toString(16)}`;
  }
}

function term(name: string, hash: string): bigint {
  return BigInt(`0x${sha256Hex(`${name}\n${hash}`)}`);
}
