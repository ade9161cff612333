// The claims of a token that a filter has verified. Most requests never read their claims, so the claims stay encoded
// until a template, a custom filter or `claimHeaders` asks for them.

import { hash } from 'node:crypto';
import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { requestSlot, type SlotValues } from './slot.ts';

/** These claims change whenever the token of a user is renewed. */
const perToken = ['at_hash', 'auth_time', 'c_hash', 'exp', 'iat', 'jti', 'nbf', 'nonce'];

/** A double holds every integer of up to 15 digits. */
const longNumber = /\d{16}/;

export class Claims {
  private readonly encoded: string;
  private parsed: Mapping | null = null;
  private key: string | null = null;

  /** `encoded` is a JSON object in base64 or base64url. */
  constructor(encoded: string) {
    this.encoded = encoded;
  }

  static of(claims: Mapping): Claims {
    return new Claims(Buffer.from(JSON.stringify(claims)).toString('base64'));
  }

  get json(): string {
    return Buffer.from(this.encoded, 'base64').toString();
  }

  /** All requests of a login session share this object, so it must not be changed. */
  get values(): Mapping {
    return (this.parsed ??= this.parse());
  }

  /** Returns a copy that the caller may change. */
  parse(): Mapping {
    const claims = parseClaims(this.json);
    return isMapping(claims) ? claims : {};
  }

  /**
   * Stands for the user in cache keys, and survives the renewal of a token. Besides issuer and subject it covers the
   * other claims, because one user may hold tokens for several tenants or roles. Without a subject, it covers every claim.
   */
  get cacheKey(): string {
    if (this.key !== null) return this.key;
    const claims = this.values;
    const hasSubject = (claims['sub'] ?? '') !== '';
    const lasting = Object.entries(claims).filter(([name]) => !hasSubject || !perToken.includes(name));
    return (this.key = hash('sha256', JSON.stringify(lasting), 'base64url'));
  }
}

/** The claims that the request has come to depend on. Caches add them to their keys. */
export const usedClaimsSlot = requestSlot<readonly Claims[]>([]);

export function noteClaimsUse(ctx: SlotValues, claims: Claims): void {
  const used = ctx.get(usedClaimsSlot);
  if (!used.includes(claims)) ctx.set(usedClaimsSlot, [...used, claims]);
}

/** Integers that a double would round become strings, so that the IDs of two users never become equal. Throws SyntaxError. */
export function parseClaims(json: string): unknown {
  return JSON.parse(json, longNumber.test(json) ? keepDigits : undefined);
}

function keepDigits(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value;
}
