// Spec fields for signatures: AWS Signature Version 4 with configurable names.

import { z } from 'zod';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { clientCredential, flag, list, map, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';

const literalSchema = z.strictObject({
  scopeSuffix: text('Last part of the credential scope.').default('request'),
  algorithmName: text('Query parameter that names the algorithm.').default('X-Algorithm'),
  algorithmValue: text('Name of the algorithm.').default('HMAC-SHA256'),
  signedHeaders: text('Query parameter that lists the signed headers.').default('X-SignedHeaders'),
  signature: text('Query parameter with the signature.').default('X-Signature'),
  date: headerName('Header or query parameter with the time of signing.').default('X-Date'),
  expires: text('Query parameter with the lifetime in seconds.').default('X-Expires'),
  credential: text('Query parameter with the key ID and scope.').default('X-Credential'),
  contentSha256: headerName('Header with the hash of the body.').default('X-Content-Sha256'),
  signingKeyPrefix: text('Text put before the secret when the signing key is derived.').default(''),
});

export type SignerLiteral = z.infer<typeof literalSchema>;

export const plainLiteral: SignerLiteral = literalSchema.parse({});

export const awsLiteral: SignerLiteral = {
  scopeSuffix: 'aws4_request',
  algorithmName: 'X-Amz-Algorithm',
  algorithmValue: 'AWS4-HMAC-SHA256',
  signedHeaders: 'X-Amz-SignedHeaders',
  signature: 'X-Amz-Signature',
  date: 'X-Amz-Date',
  expires: 'X-Amz-Expires',
  credential: 'X-Amz-Credential',
  contentSha256: 'X-Amz-Content-Sha256',
  signingKeyPrefix: 'AWS4',
};

const hoistingSchema = z.strictObject({
  allowedPrefix: list(text('Prefix.'), 64, 'Headers with these prefixes may be moved to the query.').default([]),
  disallowedPrefix: list(text('Prefix.'), 64, 'Headers with these prefixes must not be moved.').default([]),
  disallowed: list(text('Name.'), 64, 'Headers that must not be moved.').default([]),
});

/** In headers, a signature has no lifetime of its own. AWS allows the same time. */
export const defaultHeaderTtl = '15m';

export const signerFields = {
  accessKeyId: text('ID of the access key to sign with.').optional(),
  accessKeySecret: sourced(text('Secret of that access key.').meta({ secret: true })).optional(),
  accessKeys: map(
    sourced(text('Secret.').meta(clientCredential)),
    1000,
    'Secrets for checking signatures, by access key ID.',
  ).optional(),
  ttl: durationField(
    'Maximum age of a signature that is checked; 0s allows any age. Default: 15m for a signature in headers, and the lifetime of a signed URL.',
  ).optional(),
  excludeBody: flag('Leaves the body out of the signature, so it is not read.').default(false),
  ignoredHeaders: list(
    headerName('Header name, case-insensitive.'),
    64,
    'Headers to leave out of the signature.',
  ).default([]),
  headerHoisting: hoistingSchema
    .meta({ description: 'Headers that may be moved to the query of a signed URL.' })
    .optional(),
  literal: literalSchema
    .meta({ description: 'Names and constants of the signature scheme.' })
    .optional()
    .meta(overriddenBy(['apiProvider'])),
};

export const signerSchema = z.strictObject(signerFields).meta({ description: 'Signature of a request.' });
