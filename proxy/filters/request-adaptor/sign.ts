// Creates the signer for the `sign` field.

import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { awsLiteral, plainLiteral } from '#proxy/toolkit/credentials/signature/signer-schema.ts';
import { Signer } from '#proxy/toolkit/credentials/signature/signer.ts';
import type { SignSpec } from './schema.ts';

export function signerOf(spec: SignSpec, scope: Pick<FilterScope, 'value'>): Signer {
  const isAws = spec.apiProvider === 'aws4';
  return new Signer({
    accessKeyId: spec.accessKeyId ?? '',
    accessKeySecret: scope.value(spec.accessKeySecret ?? ''),
    literal: isAws ? awsLiteral : (spec.literal ?? plainLiteral),
    scopes: spec.scopes,
    excludeBody: spec.excludeBody,
    ignoredHeaders: spec.ignoredHeaders,
    plainPath: isAws && spec.scopes.at(-1) === 's3',
  });
}
