// AWS Signature Version 4, for signing and for checking (docs.aws.amazon.com, "Create a signed AWS API request").
//
//   method, path, query, headers, body hash ─▶ canonical request ─▶ string to sign, with time and scope ─▶ HMAC

import { createHmac } from 'node:crypto';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';

export interface Signed {
  readonly algorithm: string;
  /** `20240131T235959Z`. */
  readonly time: string;
  /** `20240131/us-east-1/s3/aws4_request`. */
  readonly scope: string;
  /** Lower case, in alphabetical order. */
  readonly headers: readonly string[];
  /** SHA-256 in hex, or `unsignedBody`. */
  readonly bodyHash: string;
  /** S3 encodes the path once, all other services twice. */
  readonly plainPath: boolean;
  /** Spaces in the query are signed as `+`, as written by Go's `url.Values` and therefore by Easegress's own signer. */
  readonly plusForSpace?: boolean;
}

/** Replaces the hash if the body is not signed. */
export const unsignedBody = 'UNSIGNED-PAYLOAD';

export function signatureOf(request: RequestHead, signed: Signed, key: Buffer): string {
  const { algorithm, time, scope, headers, bodyHash, plainPath, plusForSpace = false } = signed;
  const fields = headers.map((name) => `${name}:${canonicalValue(request, name)}\n`).join('');
  const path = rawPathOf(request.target);
  const query = canonicalQuery(rawQueryOf(request.target).slice(1));
  const canonical = [
    request.method,
    plainPath ? escapeAll(decodeBytes(path), true) : escapeAll(path, true),
    plusForSpace ? query.replaceAll('%20', '+') : query,
    fields,
    headers.join(';'),
    bodyHash,
  ].join('\n');
  const hash = sha256Hex(Buffer.from(canonical, 'latin1'));
  return hmac(key, `${algorithm}\n${time}\n${scope}\n${hash}`).toString('hex');
}

/** `scope` starts with the date. */
export function signingKey(secret: string, scope: string): Buffer {
  return scope.split('/').reduce<Buffer>((key, part) => hmac(key, part), Buffer.from(secret));
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}

function canonicalValue(request: RequestHead, name: string): string {
  if (name === 'host') return hostWithoutUsualPort(request);
  return valuesOf(request.headers, name);
}

function valuesOf(headers: HeaderList, name: string): string {
  return headers
    .getAll(name)
    .map((value) => value.trim().replace(/ {2,}/g, ' '))
    .join(',');
}

function hostWithoutUsualPort({ authority, scheme }: RequestHead): string {
  const usual = scheme === 'https' ? ':443' : ':80';
  return authority.endsWith(usual) ? authority.slice(0, -usual.length) : authority;
}

/** Sorted by encoded name and value. */
function canonicalQuery(query: string): string {
  if (query === '') return '';
  return query
    .split('&')
    .filter((pair) => pair !== '')
    .map((pair) => {
      const equals = pair.indexOf('=');
      const [name, value] = equals === -1 ? [pair, ''] : [pair.slice(0, equals), pair.slice(equals + 1)];
      return [queryText(name), queryText(value)] as const;
    })
    .toSorted(([nameA, valueA], [nameB, valueB]) => compareText(nameA, nameB) || compareText(valueA, valueB))
    .map(([name, value]) => `${name}=${value}`)
    .join('&');
}

function queryText(raw: string): string {
  return escapeAll(decodeBytes(raw.replaceAll('+', ' ')), false);
}

/** Returns one character per byte. */
function decodeBytes(raw: string): string {
  return raw.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}

/** Percent-encodes everything except letters, digits and `-._~`. */
function escapeAll(bytes: string, keepSlashes: boolean): string {
  return bytes.replace(keepSlashes ? /[^\w.~/-]/g : /[^\w.~-]/g, (byte) => {
    return `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
  });
}
