// Checks JSON Web Tokens (RFC 7519, RFC 8725): form, algorithm, signature and times. The caller checks the other claims.
// An invalid token gives a return value instead of an exception, because such tokens can arrive at a high rate.

import type { JwtKeys } from './keys.ts';

/** In characters. Longer tokens are rejected without being parsed. */
const maxTokenLength = 16_384;

export type JwtFault = 'malformed' | 'algorithm' | 'key' | 'signature' | 'expired' | 'early';

/** Each message follows the words `the token`. */
export const jwtFaults: Readonly<Record<JwtFault, string>> = {
  malformed: 'is not a signed JSON Web Token',
  algorithm: 'is signed with another algorithm',
  key: 'is signed with an unknown key',
  signature: 'has a wrong signature',
  expired: 'has expired',
  early: 'is not valid yet',
};

export type JwtClaims = Readonly<Record<string, unknown>>;

/** `now` and `tolerance` in seconds. */
export function checkToken(token: string, keys: JwtKeys, now: number, tolerance = 0): JwtClaims | JwtFault {
  const signed = signedPayload(token, keys);
  if (typeof signed === 'string') return signed;
  const claims = objectIn(signed.payload);
  return claims === null ? 'malformed' : (timeFault(claims, now, tolerance) ?? claims);
}

/** Returns the payload in base64url. The signature is verified, but the content of the payload is not. */
export function signedPayload(token: string, keys: JwtKeys): { readonly payload: string } | JwtFault {
  // Buffer.from skips characters that are not base64url, so one token would have many spellings.
  if (token.length > maxTokenLength || !compactForm.test(token)) return 'malformed';
  const headerEnd = token.indexOf('.');
  const payloadEnd = token.indexOf('.', headerEnd + 1);
  if (!isWhole(token, 0, headerEnd) || !isWhole(token, headerEnd + 1, payloadEnd)) return 'malformed';
  if (!isWhole(token, payloadEnd + 1, token.length)) return 'malformed';
  const header = headerOf(token.slice(0, headerEnd));
  if (header === null) return 'malformed';
  if (!keys.hasAlgorithm(header.algorithm)) return 'algorithm';
  const signature = Buffer.from(token.slice(payloadEnd + 1), 'base64url');
  const isSigned = keys.isSignedBy(header.algorithm, header.id, token.slice(0, payloadEnd), signature);
  if (isSigned !== true) return isSigned === null ? 'key' : 'signature';
  return { payload: token.slice(headerEnd + 1, payloadEnd) };
}

/** The claims that a token states about itself, which prove nothing. Null if it has none. */
export function unverifiedClaimsOf(token: string): JwtClaims | null {
  return token.length > maxTokenLength ? null : objectIn(token.split('.', 2)[1] ?? '');
}

export function isFault(outcome: JwtClaims | JwtFault): outcome is JwtFault {
  return typeof outcome === 'string';
}

const compactForm = /^[\w-]+\.[\w-]*\.[\w-]+$/;

/** Whether the part ends on a byte boundary, with no stray bits after it (RFC 4648 3.5). */
function isWhole(token: string, start: number, end: number): boolean {
  const rest = (end - start) % 4;
  if (rest === 0) return true;
  return rest === 1 ? false : (rest === 2 ? 'AQgw' : 'AEIMQUYcgkosw048').includes(token[end - 1] as string);
}

interface JwtHeader {
  readonly algorithm: string;
  readonly id: string | undefined;
}

/** All tokens of an issuer have the same few headers. */
const headers = new Map<string, JwtHeader | null>();
const maxHeaders = 256;
const maxCachedHeaderLength = 512;

function headerOf(text: string): JwtHeader | null {
  const known = headers.get(text);
  if (known !== undefined) return known;
  const header = readHeader(text);
  if (header === null || text.length > maxCachedHeaderLength) return header;
  if (headers.size >= maxHeaders) headers.clear();
  // A slice would keep the whole head of the request alive.
  headers.set(Buffer.from(text, 'latin1').toString('latin1'), header);
  return header;
}

function readHeader(text: string): JwtHeader | null {
  const { alg, kid, crit } = objectIn(text) ?? {};
  // `crit` lists extensions that must be understood (RFC 7515 4.1.11), and we support none.
  if (typeof alg !== 'string' || crit !== undefined) return null;
  return { algorithm: alg, id: typeof kid === 'string' && kid !== '' ? kid : undefined };
}

function objectIn(base64url: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(base64url, 'base64url').toString());
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : null;
  } catch {
    return null;
  }
}

/** A non-numeric time is an error, because an intended limit must not be ignored. */
function timeFault({ exp, nbf, iat }: JwtClaims, now: number, tolerance: number): JwtFault | null {
  if ([exp, nbf, iat].some((time) => time !== undefined && !Number.isFinite(time))) return 'malformed';
  if (exp !== undefined && now >= (exp as number) + tolerance) return 'expired';
  if (nbf !== undefined && now < (nbf as number) - tolerance) return 'early';
  return iat !== undefined && now < (iat as number) - tolerance ? 'early' : null;
}
