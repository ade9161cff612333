// Reads a JSON Web Token that a client sends as its password. Nothing here verifies it.

import { parseClaims } from '#proxy/pipeline/claims.ts';
import { claimValues } from '#proxy/toolkit/credentials/jwt/claims.ts';

/** The password as text, if it has the form of a JWT. Undefined for any other password. */
export function tokenOf(password: Buffer | undefined): string | undefined {
  const text = password?.toString('latin1') ?? '';
  return /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(text) ? text : undefined;
}

/** Null unless the claim has one value that MQTT allows as a user name. */
export function claimOf(token: string, name: string): string | null {
  let claims: unknown;
  try {
    claims = parseClaims(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
  } catch {
    return null;
  }
  const [value = '', ...more] = typeof claims === 'object' && claims !== null ? claimValues({ ...claims }, name) : [];
  return more.length === 0 && value !== '' && value.isWellFormed() && !value.includes('\0') ? value : null;
}
