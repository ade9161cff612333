// Identifies a token's owner with a TokenReview. Only the API server's response counts, not the token's own claims.

import { mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { TokenCheck, TokenOwner } from './token-owner.ts';

const path = '/apis/authentication.k8s.io/v1/tokenreviews';
/** The review must finish within the five seconds that a connecting proxy waits. */
const timeoutMs = 3_000;
const accountPattern = /^system:serviceaccount:([^:]+):([^:]+)$/;
const podName = 'authentication.kubernetes.io/pod-name';
const podUid = 'authentication.kubernetes.io/pod-uid';

export function tokenReview(client: ApiClient): TokenCheck {
  return async (token, audience) => {
    const answer = await client.request({
      method: 'POST',
      path,
      body: {
        apiVersion: 'authentication.k8s.io/v1',
        kind: 'TokenReview',
        spec: { token, audiences: [audience] },
      },
      signal: AbortSignal.timeout(timeoutMs),
    });
    return ownerIn(answer, audience);
  };
}

/** Null unless the review confirms that the token is valid, has our audience and is bound to a Pod. */
export function ownerIn(answer: unknown, audience: string): TokenOwner | null {
  const status = mappingOf(mappingOf(answer)['status']);
  const audiences = status['audiences'];
  if (status['authenticated'] !== true || !Array.isArray(audiences) || !audiences.includes(audience)) return null;
  const user = mappingOf(status['user']);
  const extra = mappingOf(user['extra']);
  const [, namespace, serviceAccount] = accountPattern.exec(textOf(user['username'])) ?? [];
  const [pod, uid] = [onlyOne(extra[podName]), onlyOne(extra[podUid])];
  if (namespace === undefined || serviceAccount === undefined || pod === '' || uid === '') return null;
  return { namespace, serviceAccount, pod, podUid: uid };
}

function onlyOne(value: unknown): string {
  return Array.isArray(value) && value.length === 1 ? textOf(value[0]) : '';
}
