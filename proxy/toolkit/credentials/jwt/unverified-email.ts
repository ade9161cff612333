// Many providers let users enter any address, and mark it with `email_verified: false`. Such an address says nothing about
// who the user is, so rules on `email` refuse it, as oauth2-proxy and the API server of Kubernetes do. A written condition on
// `email_verified` replaces that default, because some providers, such as authentik, send `false` for everybody.

import { claimValues } from './claims.ts';
import type { JwtClaims } from './token.ts';

export const unverifiedEmailReason = 'has an `email` that it calls unverified';

/** False if the claim is absent, as at Entra ID. Some providers, such as Cognito, send it as a text. */
export function hasUnverifiedEmail(claims: JwtClaims): boolean {
  return claimValues(claims, 'email_verified').some((value) => value.toLowerCase() === 'false');
}

/** Whether these conditions on claims decide themselves which addresses count. */
export function judgesVerification(conditions: object): boolean {
  return 'email_verified' in conditions;
}

/** Whether these conditions rely on an address, without saying whether it must be verified. */
export function needsVerifiedEmail(conditions: object): boolean {
  return 'email' in conditions && !judgesVerification(conditions);
}
