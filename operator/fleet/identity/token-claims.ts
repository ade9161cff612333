// The claims of a ServiceAccount token. They are never trusted on their own: they serve to skip pointless reviews and
// to read the expiry of a verified token.

import { mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';

export interface TokenClaims {
  readonly audiences: readonly string[];
  readonly namespace: string;
  readonly serviceAccount: string;
  readonly pod: string;
  readonly podUid: string;
  /** Milliseconds since 1970. */
  readonly expires: number;
}

/** A token from the API server is about 1 KiB. */
const maxTokenLength = 16 * 1024;

/** Returns null unless this is a Pod-bound ServiceAccount token. */
export function claimsOf(token: string): TokenClaims | null {
  if (token.length > maxTokenLength) return null;
  const parts = token.split('.');
  if (parts.length !== 3) return null;
  let payload: unknown;
  try {
    payload = JSON.parse(Buffer.from(parts[1] ?? '', 'base64url').toString('utf8'));
  } catch {
    return null; // no JWT
  }
  return readClaims(payload);
}

export function readClaims(payload: unknown): TokenClaims | null {
  const claims = mappingOf(payload);
  const own = mappingOf(claims['kubernetes.io']);
  const pod = mappingOf(own['pod']);
  const audience = claims['aud'];
  const read: TokenClaims = {
    audiences: (Array.isArray(audience) ? audience : [audience]).filter((one) => typeof one === 'string'),
    namespace: textOf(own['namespace']),
    serviceAccount: textOf(mappingOf(own['serviceaccount'])['name']),
    pod: textOf(pod['name']),
    podUid: textOf(pod['uid']),
    expires: typeof claims['exp'] === 'number' ? claims['exp'] * 1000 : 0,
  };
  const { namespace, serviceAccount } = read;
  if (namespace === '' || serviceAccount === '' || read.pod === '' || read.podUid === '') return null;
  return claims['sub'] === `system:serviceaccount:${namespace}:${serviceAccount}` ? read : null;
}
