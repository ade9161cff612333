import { memberOf } from '#proxy/common/primitives/mapping.ts';
import { Claims } from '#proxy/pipeline/claims.ts';
import type { JwtClaims } from './token.ts';

/** Checks nothing: checkToken() must have accepted the token, which guarantees that its payload is a JSON object. */
export function claimsOfVerified(token: string): JwtClaims {
  return new Claims(encodedPayload(token)).parse();
}

export function encodedPayload(token: string): string {
  return token.slice(token.indexOf('.') + 1, token.lastIndexOf('.'));
}

/** `realm_access.roles` may be the name of a claim, or a path into a nested claim. */
export function claimAt(claims: JwtClaims, name: string): unknown {
  return Object.hasOwn(claims, name) ? claims[name] : nested(claims, name);
}

/** The texts that conditions on a claim are compared with. */
export function claimValues(claims: JwtClaims, name: string): string[] {
  const value = claimAt(claims, name);
  // RFC 8693 4.2: scopes are separated by spaces. Conditions on `scp` may also match its whole text.
  if (name === 'scp' && typeof value === 'string') return [value, ...value.split(' ')];
  return name === 'scope' && typeof value === 'string' ? value.split(' ') : textsOf(value);
}

/** Each dot either leads into an object or is part of a name, as in `kubernetes.io.namespace`. Shorter names come first. */
function nested(value: unknown, path: string): unknown {
  if (value === undefined) return undefined;
  for (let dot = path.indexOf('.'); dot !== -1; dot = path.indexOf('.', dot + 1)) {
    const found = nested(memberOf(value, path.slice(0, dot)), path.slice(dot + 1));
    if (found !== undefined) return found;
  }
  return memberOf(value, path);
}

/** Reads a string, number or boolean, or a list of them. */
function textsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((each: unknown) => (Array.isArray(each) ? [] : textsOf(each)));
  return ['string', 'number', 'boolean'].includes(typeof value) ? [String(value)] : [];
}
