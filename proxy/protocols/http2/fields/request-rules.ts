// Validates method, scheme, target and authority of a request (RFC 9113 8.3.1). If the message is otherwise valid, the
// client gets an error response.

import type { ProxyErrorCode, Detail } from '#proxy/protocols/exchange/error.ts';
import { sameName } from '#proxy/protocols/exchange/headers.ts';
import { validAuthority } from '#proxy/protocols/http/authority.ts';
import { classes, isTarget, percentEncoded, validToken } from '#proxy/protocols/http/chars.ts';
import { type ParserLimits, targetTooLongMessage } from '#proxy/protocols/http/limits.ts';
import type { FieldBlock } from './field-block.ts';

export interface Refusal {
  readonly code: ProxyErrorCode;
  readonly text: Detail;
}

/** Percent-encodes non-ASCII bytes in the path. */
export function validateRequest(block: FieldBlock, limits: ParserLimits): Refusal | null {
  if (!validPath(block.path, block.method)) block.path = percentEncoded(block.path);
  const { method, path, scheme, authority, host } = block;
  if (block.excess !== '') return refusal('HeadersTooLarge', block.excess);
  if (!validToken(method)) return refusal('BadRequest', 'invalid method');
  // A gateway does not offer tunnels (RFC 9113 8.5, RFC 9110 9.3.6).
  if (method === 'CONNECT') return refusal('MethodNotImplemented', 'CONNECT is not supported');
  if (scheme !== 'http' && scheme !== 'https') return refusal('BadRequest', 'unknown scheme');
  if (path.length > limits.maxTargetBytes) return refusal('UriTooLong', targetTooLongMessage(limits));
  if (!validPath(path, method)) return refusal('BadRequest', 'invalid :path');
  if (block.hosts > 1) return refusal('BadRequest', 'more than one host');
  if (authority === '' && host === '') return refusal('BadRequest', 'no authority');
  // Different values could bypass checks that use only one of them.
  if (authority !== '' && block.hosts === 1 && !sameName(host, authority.toLowerCase())) {
    return refusal('BadRequest', ':authority and host differ');
  }
  if (!validAuthority(authority === '' ? host : authority)) return refusal('BadRequest', 'invalid authority');
  if (block.expect !== '' && !sameName(block.expect, '100-continue')) {
    return refusal('ExpectationFailed', 'unknown expectation');
  }
  return null;
}

function refusal(code: ProxyErrorCode, text: Detail): Refusal {
  return { code, text };
}

function validPath(path: string, method: string): boolean {
  if (path.charCodeAt(0) !== 0x2f) return path === '*' && method === 'OPTIONS';
  for (let i = 1; i < path.length; i++) if (((classes[path.charCodeAt(i)] as number) & isTarget) === 0) return false;
  return true;
}
