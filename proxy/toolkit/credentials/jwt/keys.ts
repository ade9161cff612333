// Keys that verify tokens: a shared secret, a public key in PEM, or a set of public keys (JWKS, RFC 7517 5).

import { createPublicKey, createSecretKey, type JsonWebKeyInput, type KeyObject } from 'node:crypto';
import { isSymmetric, type JwtAlgorithm, jwtAlgorithms, type SignatureCheck, signatureCheck } from './algorithms.ts';
import { hasPrivateKey, readPem } from '#proxy/common/primitives/crypto/pem.ts';

/** Issuers only have a handful of keys. */
const maxKeys = 100;

interface Entry {
  /** `kid`; undefined matches any token. */
  readonly id: string | undefined;
  readonly check: SignatureCheck;
}

export class JwtKeys {
  private readonly byAlgorithm = new Map<string, Entry[]>();

  add(algorithm: JwtAlgorithm, id: string | undefined, key: KeyObject): boolean {
    const check = signatureCheck(algorithm, key);
    if (check === null) return false;
    const entries = this.byAlgorithm.get(algorithm);
    if (entries === undefined) this.byAlgorithm.set(algorithm, [{ id, check }]);
    else entries.push({ id, check });
    return true;
  }

  hasAlgorithm(algorithm: string): boolean {
    return this.byAlgorithm.has(algorithm);
  }

  /** Null if no key can have signed such a token. A token without `kid` may match any key. */
  isSignedBy(algorithm: string, id: string | undefined, signed: string, signature: Buffer): boolean | null {
    let fits = false;
    for (const entry of this.byAlgorithm.get(algorithm) ?? []) {
      if (entry.id !== undefined && id !== undefined && entry.id !== id) continue;
      fits = true;
      if (entry.check(signed, signature)) return true;
    }
    return fits ? false : null;
  }
}

/** The message is appended to the field name, and never quotes the key. */
export class JwtKeyError extends Error {}

export function secretKeys(algorithm: JwtAlgorithm, secret: Buffer): JwtKeys {
  if (secret.length === 0) throw new JwtKeyError('is empty');
  const keys = new JwtKeys();
  if (!keys.add(algorithm, undefined, createSecretKey(secret))) throw new JwtKeyError(`is not a key for ${algorithm}`);
  return keys;
}

/** `pem`: a public key, or a certificate that holds it. */
export function publicKeys(algorithm: JwtAlgorithm, pem: string): JwtKeys {
  const key = readPublicKey(pem);
  const keys = new JwtKeys();
  if (!keys.add(algorithm, undefined, key)) {
    const { modulusLength, namedCurve } = key.asymmetricKeyDetails ?? {};
    const kind = [key.asymmetricKeyType, modulusLength ?? namedCurve].filter((part) => part !== undefined).join(' ');
    throw new JwtKeyError(`is a key (${kind}) that cannot sign with ${algorithm}; ${needs(algorithm)}`);
  }
  return keys;
}

function needs(algorithm: JwtAlgorithm): string {
  if (isSymmetric(algorithm)) return 'use `secret`';
  if (algorithm === 'EdDSA') return 'use one of type ed25519';
  if (algorithm.startsWith('ES')) return `use one on the curve P-${algorithm === 'ES512' ? '521' : algorithm.slice(2)}`;
  return 'use an RSA key of at least 2048 bits';
}

function readPublicKey(text: string): KeyObject {
  // OpenSSL would accept it and use the public half, while the object would keep exposing the private half.
  if (hasPrivateKey(text)) throw new JwtKeyError('is a private key; use the public one (openssl pkey -pubout)');
  const pem = readPem(text, 'publicKey');
  if (typeof pem !== 'string') throw new JwtKeyError(pem.fault);
  try {
    return createPublicKey(pem);
  } catch {
    throw new JwtKeyError('is a public key that cannot be read');
  }
}

/**
 * Returns the keys of a set that can verify signatures, and skips the others (RFC 7517 5). Shared secrets are never taken
 * from a set, because it is public. `only` restricts tokens to one algorithm.
 */
export function keysOfSet(json: string, only?: JwtAlgorithm): JwtKeys {
  const keys = new JwtKeys();
  let found = false;
  for (const member of membersOf(json)) {
    if (typeof member !== 'object' || member === null) continue;
    const jwk = withoutEmptyMembers(member);
    const key = usableKey(jwk);
    if (key === null) continue;
    const { alg, kid } = jwk;
    for (const algorithm of jwtAlgorithms) {
      if (isSymmetric(algorithm) || (only ?? algorithm) !== algorithm || (alg ?? algorithm) !== algorithm) continue;
      if (keys.add(algorithm, typeof kid === 'string' ? kid : undefined, key)) found = true;
    }
  }
  if (!found) throw new JwtKeyError(`has no public key that can check ${only ?? 'signatures'}`);
  return keys;
}

function membersOf(json: string): readonly unknown[] {
  let set: unknown;
  try {
    set = JSON.parse(json);
  } catch {
    throw new JwtKeyError('is not JSON');
  }
  const members = typeof set === 'object' && set !== null ? (set as { readonly keys?: unknown }).keys : undefined;
  if (members === undefined && typeof set === 'object' && set !== null && 'jwks_uri' in set) {
    throw new JwtKeyError('is an OpenID discovery document; set `jwksUrl` to the URL in its `jwks_uri`');
  }
  if (!Array.isArray(members)) throw new JwtKeyError('is not a key set: `{"keys": […]}`');
  if (members.length > maxKeys) throw new JwtKeyError(`has ${members.length} keys; at most ${maxKeys} are read`);
  return members;
}

/** Some issuers write the members that they do not use as `null`, `""` or `[]`. */
export function withoutEmptyMembers(object: object): Readonly<Record<string, unknown>> {
  const isEmpty = (value: unknown): boolean =>
    value === null || value === '' || (Array.isArray(value) && value.length === 0);
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)));
}

function usableKey(jwk: Readonly<Record<string, unknown>>): KeyObject | null {
  const { use = 'sig', key_ops: uses = ['verify'] } = jwk;
  if (use !== 'sig' || !Array.isArray(uses) || !uses.includes('verify')) return null;
  try {
    return createPublicKey({ key: jwk as JsonWebKeyInput['key'], format: 'jwk' });
  } catch {
    return null;
  }
}
