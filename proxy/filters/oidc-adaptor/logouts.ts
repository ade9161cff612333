// The recent logouts of one filter, for all threads of a proxy. A response that carries refreshed cookies may arrive after
// the logout, and would log the user in again.
//
//   next position · unused | fingerprints of the logins that have ended, as a ring

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Counters } from '#proxy/common/process/counter-lease.ts';

export const rememberedLogouts = 1024;
export const logoutWords = 2 + 2 * rememberedLogouts;

export class Logouts {
  private readonly counters: Counters;

  constructor(counters: Counters) {
    this.counters = counters;
  }

  /** `login` must be the same text for all sessions that refreshes have made from one login. */
  add(login: string): void {
    if (this.has(login)) return;
    const position = (Atomics.add(this.counters.words, 0, 1) >>> 0) % rememberedLogouts;
    Atomics.store(this.ring(), position, fingerprintOf(login));
  }

  has(login: string): boolean {
    return this.ring().includes(fingerprintOf(login));
  }

  private ring(): BigInt64Array {
    const { buffer, byteOffset } = this.counters.words;
    return new BigInt64Array(buffer, byteOffset + 8, rememberedLogouts);
  }
}

function fingerprintOf(login: string): bigint {
  return sha256(login).readBigInt64LE();
}
