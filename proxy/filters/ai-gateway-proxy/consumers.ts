// Who sends a request: by its key, or by what a Validator has verified. Headers that a Validator sets are never trusted.

import { hash } from 'node:crypto';
import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import type { FilterScope, PipelineRequest } from '#proxy/pipeline/filter.ts';
import { claimsOfVerified, claimValues } from '#proxy/toolkit/credentials/jwt/claims.ts';
import type { ConsumerSpec } from './fields.ts';
import { ApiError } from './formats/apis.ts';
import { matches } from './providers/models.ts';
import type { AiGatewaySpec } from './schema.ts';

const unknown = new ApiError(
  401,
  'invalid_api_key',
  'the API key is missing or wrong; send it as a bearer token or in X-Api-Key',
);
const unlisted = new ApiError(
  403,
  'unknown_consumer',
  'you are logged in, but no consumer of this gateway has your identity',
);

export class Consumers {
  private readonly all: readonly ConsumerSpec[] | undefined;
  private readonly claim: string;
  /** By digest, so that the time of a look-up says nothing about a key. */
  private readonly byKey = new Map<string, ConsumerSpec>();
  /** Positions in `all`. Of several that fit, the first counts. */
  private readonly byIdentity = new Map<unknown, number>();

  constructor({ consumers, identityClaim }: AiGatewaySpec, scope: Pick<FilterScope, 'bytes'>) {
    this.all = consumers;
    this.claim = identityClaim;
    for (const [index, consumer] of [...(consumers ?? []).entries()].toReversed()) {
      for (const identity of consumer.identities) this.byIdentity.set(identity, index);
      for (const key of consumer.keys)
        this.byKey.set(hash('sha256', headerBytes(fileText(scope.bytes(key)).trim())), consumer);
    }
  }

  /** Null if everyone may call. Throws ApiError. */
  identify({ headers, verifiedToken, verifiedUser }: PipelineRequest): ConsumerSpec | null {
    if (this.all === undefined) return null;
    for (const key of [
      headers.get('authorization')?.replace(/^bearer +/i, ''),
      headers.get('x-api-key'),
      headers.get('api-key'),
    ]) {
      const consumer = key ? this.byKey.get(hash('sha256', key)) : undefined;
      if (consumer !== undefined) return consumer;
    }
    if (verifiedToken === undefined && verifiedUser === undefined) throw unknown;
    const identities =
      verifiedToken === undefined ? [verifiedUser] : claimValues(claimsOfVerified(verifiedToken), this.claim);
    const consumer = this.all[Math.min(...identities.map((identity) => this.byIdentity.get(identity) ?? Infinity))];
    if (consumer === undefined) throw unlisted;
    return consumer;
  }
}

export function mayUse(consumer: ConsumerSpec | null, model: string): boolean {
  return consumer?.models?.some((pattern) => matches(pattern, model)) ?? true;
}
