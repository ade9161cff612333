// The algorithms that tokens are signed with (RFC 7518 3.1, RFC 8037 3.1), and how their signatures are verified. This
// uses `node:crypto`, which takes a third of the time of WebCrypto and needs no promise.

import { constants, createHmac, type KeyObject, timingSafeEqual, verify } from 'node:crypto';

export const jwtAlgorithms = [
  'HS256',
  'HS384',
  'HS512',
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
] as const;

export type JwtAlgorithm = (typeof jwtAlgorithms)[number];

/** `signed` is the part of a token before its last dot. */
export type SignatureCheck = (signed: string, signature: Buffer) => boolean;

export function isSymmetric(algorithm: JwtAlgorithm): boolean {
  return algorithm.startsWith('HS');
}

/** Null if the key does not fit the algorithm. A public key is never used as a shared secret. */
export function signatureCheck(algorithm: JwtAlgorithm, key: KeyObject): SignatureCheck | null {
  const hash = `sha${algorithm.slice(2)}`;
  if (isSymmetric(algorithm)) return key.type === 'secret' ? hmacCheck(hash, key) : null;
  if (key.type !== 'public') return null;
  const { asymmetricKeyType: type, asymmetricKeyDetails: details = {} } = key;
  if (algorithm === 'EdDSA') return type === 'ed25519' || type === 'ed448' ? publicCheck(null, { key }) : null;
  if (algorithm.startsWith('ES')) {
    const fits = type === 'ec' && details.namedCurve === curves[algorithm];
    return fits ? publicCheck(hash, { key, dsaEncoding: 'ieee-p1363' }) : null;
  }
  // RFC 7518 3.3 and 3.5.
  if ((details.modulusLength ?? 0) < 2048) return null;
  if (algorithm.startsWith('RS')) return type === 'rsa' ? publicCheck(hash, { key }) : null;
  if (type !== 'rsa' && type !== 'rsa-pss') return null;
  const padding = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
  return publicCheck(hash, { key, ...padding });
}

const curves: Readonly<Record<string, string>> = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' };

function hmacCheck(hash: string, key: KeyObject): SignatureCheck {
  return (signed, signature) => {
    const own = createHmac(hash, key).update(signed, 'latin1').digest();
    return own.length === signature.length && timingSafeEqual(own, signature);
  };
}

function publicCheck(hash: string | null, key: Parameters<typeof verify>[2]): SignatureCheck {
  return (signed, signature) => verify(hash, Buffer.from(signed, 'latin1'), key, signature);
}
