// Provides the keys that verify tokens: from the spec, a Secret, a file, or the issuer's rotating key set.

import { gunzipSync } from 'node:zlib';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { type JwtKeys, JwtKeyError, keysOfSet, publicKeys, secretKeys } from '#proxy/toolkit/credentials/jwt/keys.ts';
import { providerCalls } from '#proxy/toolkit/credentials/provider-service.ts';
import { isGzip } from '#proxy/common/primitives/content-codings.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import type { TokenSpec } from './jwt-schema.ts';
import { pemOf } from './key-text.ts';

export interface KeySource {
  /** Null until the first successful fetch. The object is replaced when the keys change. */
  readonly value: JwtKeys | null;
  /** The last fetch has failed, so the issuer may have newer keys. */
  readonly isFailing?: boolean;
  /** Fetches the keys again. Absent for fixed keys. */
  renew?(): Promise<void>;
}

type Algorithm = TokenSpec['algorithm'];

/** Returns the same object for the same text, so that an unchanged key set does not clear the token cache. */
const setOf = perAlgorithm(keysOfSet);
const publicKeyOf = perAlgorithm((text, algorithm) => publicKeys(algorithm ?? 'RS256', pemOf(text)));

function perAlgorithm(read: (text: string, algorithm: Algorithm) => JwtKeys): (text: string, of: Algorithm) => JwtKeys {
  const readers = new Map<Algorithm, (text: string) => JwtKeys>();
  return (text, algorithm) => {
    const reader = readers.get(algorithm) ?? parsedOnce((each) => read(each, algorithm));
    readers.set(algorithm, reader);
    return reader(text);
  };
}

/** Issuers announce new keys hours or days before they use them. */
export const refreshMs = 300_000;
const maxSetBytes = 1024 * 1024;

/** `path` is the place of `spec` in the filter. Throws if the keys in the spec cannot be used. */
export function keySource(spec: TokenSpec, scope: FilterScope, path: string): KeySource {
  const { algorithm, jwksUrl: url = '' } = spec;
  if (url === '') return { value: keysOf(spec, scope) };
  const calls = providerCalls(scope, `${path}.service`, url);
  // Only the path of an entry of `issuers` ends with `]`. Two entries may have the same URL, and each needs a fetch of
  // its own, so the key of the fetch includes the issuer.
  const entry = path.endsWith(']') ? spec.issuer : undefined;
  return scope.background(
    [url, algorithm, entry].filter(Boolean).join(' '),
    async (signal) => readSet(await calls.read(url, signal), algorithm),
    refreshMs,
  );
}

function readSet(text: string, algorithm: TokenSpec['algorithm']): JwtKeys {
  try {
    return setOf(text, algorithm);
  } catch (error) {
    if (error instanceof JwtKeyError) throw new Error(`the response ${error.message}`, { cause: error });
    throw error;
  }
}

/** A key set that was downloaded from an object store may still be compressed. */
function withoutGzip(bytes: Buffer): Buffer {
  try {
    return isGzip(bytes) ? gunzipSync(bytes, { maxOutputLength: maxSetBytes }) : bytes;
  } catch {
    throw new JwtKeyError(`is not valid gzip of at most ${maxSetBytes} bytes`);
  }
}

function keysOf({ algorithm, secret, publicKey = '', jwks = '' }: TokenSpec, scope: FilterScope): JwtKeys {
  const named = (field: string, read: () => JwtKeys): JwtKeys => {
    try {
      return read();
    } catch (error) {
      if (error instanceof JwtKeyError) throw new Error(`\`${field}\` ${error.message}`, { cause: error });
      throw error;
    }
  };
  if (jwks !== '') return named('jwks', () => setOf(fileText(withoutGzip(scope.bytes(jwks)), '`jwks`'), algorithm));
  if (algorithm === undefined) throw new Error('`algorithm` is missing');
  if (publicKey !== '')
    return named('publicKey', () => publicKeyOf(fileText(scope.bytes(publicKey), '`publicKey`'), algorithm));
  const bytes = typeof secret === 'string' ? Buffer.from(secret, 'hex') : scope.bytes(secret ?? '');
  return named('secret', () => secretKeys(algorithm, bytes));
}
