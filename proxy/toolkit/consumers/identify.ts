// Finds the Consumer of a request by its key, or by the identity that a Validator has verified.
// Headers that a Validator sets are never trusted.

import { byRank, type Consumer, type ConsumerDirectory } from '#proxy/pipeline/consumer-directory.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { claimsOfVerified, claimValues } from '../credentials/jwt/claims.ts';
import { hasUnverifiedEmail } from '../credentials/jwt/unverified-email.ts';
import { type ConsumerRefusal, refusals } from './refusals.ts';
import type { ConsumerSelector } from './schema.ts';
import { isSelected } from './selection.ts';

/** `key` has one character for each byte, like a header. Undefined if nobody has it. */
export function consumerWithKey(directory: ConsumerDirectory, key: string): Consumer | ConsumerRefusal | undefined {
  const found = directory.findKey(key);
  return found?.expires !== undefined && Date.now() >= found.expires ? refusals.expiredKey : found?.consumer;
}

/** Finds the consumer by a token or user that an earlier filter verified. Undefined if nothing has been verified. */
export function consumerWithIdentity(
  directories: readonly ConsumerDirectory[],
  { verifiedToken, verifiedUser, hasSeveralIssuers, isEmailAccepted }: PipelineRequest,
  claim: string,
): Consumer | ConsumerRefusal | undefined {
  if (verifiedToken === undefined && verifiedUser === undefined) return undefined;
  // Identities do not include the issuer, so one issuer's token could otherwise pose as a consumer of another issuer.
  if (hasSeveralIssuers === true) return refusals.unlisted;
  const claims = verifiedToken === undefined ? null : claimsOfVerified(verifiedToken);
  if (claims !== null && claim === 'email' && isEmailAccepted !== true && hasUnverifiedEmail(claims))
    return refusals.unlisted;
  const identities = claims === null ? [verifiedUser ?? ''] : claimValues(claims, claim);
  for (const { byIdentity } of directories) {
    const [first] = identities.flatMap((identity) => byIdentity.get(identity) ?? []).toSorted(byRank);
    if (first !== undefined) return first.consumer;
  }
  return refusals.unlisted;
}

/** The refusal for a consumer that is disabled or not selected. Null if the consumer may pass. */
export function accessRefusal({ content }: Consumer, selector: ConsumerSelector): ConsumerRefusal | null {
  if (content.disabled === true) return refusals.disabled;
  return isSelected(content, selector) ? null : refusals.notSelected;
}
