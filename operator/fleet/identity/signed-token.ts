// Verifies a token without a TokenReview, for operators that may not create one (`--namespace`) and during API server
// outages. The signature is checked with the API server's keys, and the Pod must exist. Keys are cached for outages. A
// Pod that cannot be looked up then counts as existing, as it would with a cached review. This is the operator's entry
// point to `jose`.

import { createLocalJWKSet, errors, jwtVerify, type JSONWebKeySet } from 'jose';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { readClaims, type TokenClaims } from './token-claims.ts';
import type { TokenCheck } from './token-owner.ts';

const timeoutMs = 3_000;
/** Keys rotate rarely. An unknown key triggers an immediate fetch, but at most once in this interval. */
export const shortestKeepMs = 10_000;
export const maxCacheMs = 600_000;
/** The API server allows a terminating Pod this much extra time. */
const leewayMs = 60_000;
/** How far the API server's clock may be ahead of ours. Tokens are presented as soon as they are issued. */
const clockSeconds = 60;
const algorithms = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];

interface Keys {
  readonly issuer: string;
  readonly find: ReturnType<typeof createLocalJWKSet>;
  readonly at: number;
}

export interface SignedTokens {
  readonly check: TokenCheck;
  /** Prefetches the keys. */
  warm(): Promise<void>;
}

/** `now` is the issuer's time since 1970. */
export function signedTokens(client: ApiClient, now: () => number, clock: { now(): number }): SignedTokens {
  let kept: Keys | null = null;
  const fetchKeys = async (): Promise<Keys> => {
    const [discovery, set] = await Promise.all([
      client.request({ path: '/.well-known/openid-configuration', signal: AbortSignal.timeout(timeoutMs) }),
      client.request({ path: '/openid/v1/jwks', signal: AbortSignal.timeout(timeoutMs), accept: '*/*' }),
    ]);
    const issuer = textOf(discovery, 'issuer');
    if (issuer === '') throw new Error('the API server does not publish the issuer of its tokens');
    return { issuer, find: createLocalJWKSet(set as JSONWebKeySet), at: clock.now() };
  };
  const keys = async (olderThan: number): Promise<Keys> => {
    if (kept !== null && clock.now() - kept.at < olderThan) return kept;
    try {
      kept = await fetchKeys();
    } catch (error) {
      if (kept === null) throw error;
      // The cached keys may still be valid; the signature check decides.
    }
    return kept;
  };
  const verified = async (token: string, audience: string): Promise<TokenClaims | null> => {
    try {
      return await signedBy(await keys(maxCacheMs), token, audience);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
    }
    try {
      return await signedBy(await keys(shortestKeepMs), token, audience);
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey) return null;
      throw error;
    }
  };
  return {
    async check(token, audience) {
      const claims = await verified(token, audience);
      if (claims === null || !(await podIsThere(client, claims, now))) return null;
      const { namespace, serviceAccount, pod, podUid } = claims;
      return { namespace, serviceAccount, pod, podUid };
    },
    async warm() {
      await keys(0);
    },
  };

  async function signedBy({ issuer, find }: Keys, token: string, audience: string): Promise<TokenClaims | null> {
    try {
      const options = {
        issuer,
        audience,
        algorithms,
        requiredClaims: ['exp'],
        currentDate: new Date(now()),
        clockTolerance: clockSeconds,
      };
      const { payload } = await jwtVerify(token, find, options);
      return readClaims(payload);
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey || !(error instanceof errors.JOSEError)) throw error;
      return null;
    }
  }
}

/** Whether this exact Pod exists, not another with the same name, and uses that ServiceAccount. */
async function podIsThere(client: ApiClient, claims: TokenClaims, now: () => number): Promise<boolean> {
  const { namespace, pod, podUid, serviceAccount } = claims;
  let answer: unknown;
  try {
    answer = await client.request({
      path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}`,
      signal: AbortSignal.timeout(timeoutMs),
    });
  } catch (error) {
    if (error instanceof ApiError) {
      if (error.status === 404) return false;
      if (error.status === 403) throw error;
    }
    return true;
  }
  const metadata = mappingOf(mappingOf(answer)['metadata']);
  const going = Date.parse(textOf(metadata, 'deletionTimestamp'));
  if (!Number.isNaN(going) && going + leewayMs < now()) return false;
  const spec = mappingOf(mappingOf(answer)['spec']);
  return metadata['uid'] === podUid && textOf(spec, 'serviceAccountName') === serviceAccount;
}

function textOf(value: unknown, key: string): string {
  const text = mappingOf(value)[key];
  return typeof text === 'string' ? text : '';
}
