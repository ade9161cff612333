// Reads the claims of a token.

import type { JwtClaims } from './token.ts';

/** Checks nothing: checkToken() must have accepted the token, which guarantees that its payload is a JSON object. */
export function claimsOfVerified(token: string): JwtClaims {
  const payload = token.slice(token.indexOf('.') + 1, token.lastIndexOf('.'));
  return JSON.parse(Buffer.from(payload, 'base64url').toString()) as JwtClaims;
}

/** `realm_access.roles` may be the name of a claim, or lead into one. */
export function claimValues(claims: JwtClaims, name: string): string[] {
  let value: unknown = claims;
  if (Object.hasOwn(claims, name)) value = claims[name];
  else for (const part of name.split('.')) value = memberOf(value, part);
  // RFC 8693 4.2: scopes are separated by spaces. Conditions on `scp` may also match its whole text.
  if (name === 'scp' && typeof value === 'string') return [value, ...value.split(' ')];
  return name === 'scope' && typeof value === 'string' ? value.split(' ') : textsOf(value);
}

function memberOf(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return undefined;
  return (value as Readonly<Record<string, unknown>>)[name];
}

/** Reads a string, number or boolean, or a list of them. */
function textsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((each: unknown) => (Array.isArray(each) ? [] : textsOf(each)));
  return ['string', 'number', 'boolean'].includes(typeof value) ? [String(value)] : [];
}
