// The request data that a policy sees as `input.request`.

import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { decodedPathOf, escapeAt } from '#proxy/common/primitives/paths/decoded-path.ts';
import { normalizedPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import { canonicalName } from '#proxy/protocols/exchange/headers.ts';
import { validText } from './values.ts';

type ReadInput = (request: PipelineRequest, ctx: Pick<RequestContext, 'realIp' | 'sentTarget'>) => object;

/** `included` is a comma-separated list of header names. The policy sees them in Go's canonical form: `X-User-Id`. */
export function inputReader(included: string): ReadInput {
  const names = included
    .split(',')
    .map((name) => name.replaceAll(' ', '').toLowerCase())
    .filter((name) => name !== '')
    .map((name) => ({ name, shown: canonicalName(name) }));

  return ({ method, target, scheme, headers }, { realIp: realIP, sentTarget }) => {
    const path = decodedPathOf(target);
    const normalized = normalizedPathOf(target);
    const query = rawQueryOf(target).slice(1);
    const shown: Record<string, string> = {};
    for (const header of names) {
      if (!headers.has(header.name)) continue;
      // The policy sees all lines of the header, but not its other spellings.
      dropOtherSpellings(headers, header.name);
      shown[header.shown] = decodeUtf8(headers.getAll(header.name).join(', '));
    }
    return {
      request: {
        method,
        path,
        path_parts: partsOf(path),
        normalized_path: normalized,
        normalized_path_parts: partsOf(normalized),
        sent_target: sentTarget,
        raw_query: decodeUtf8(query),
        query: query === '' ? {} : valuesOf(query),
        headers: shown,
        scheme,
        realIP,
        body: '',
      },
    };
  };
}

function partsOf(path: string): string[] {
  return path.replace(/^\/+|(?<!\/)\/+$/g, '').split('/');
}

/** `bytes` has one character for each byte, as the head of a request does. */
function decodeUtf8(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? validText(Buffer.from(bytes, 'latin1')) : bytes;
}

/** Go drops a parameter with `;` or an invalid escape. Servers may still read it, so it is passed to the policy. */
function valuesOf(query: string): Record<string, string[]> {
  const values = new Map<string, string[]>();
  const decode = (part: string): string => (/[%+]/.test(part) ? validText(queryBytes(part)) : decodeUtf8(part));
  for (const pair of query.split('&')) {
    if (pair === '') continue;
    const equals = pair.includes('=') ? pair.indexOf('=') : pair.length;
    const [name, value] = [decode(pair.slice(0, equals)), decode(pair.slice(equals + 1))];
    const known = values.get(name);
    if (known === undefined) values.set(name, [value]);
    else known.push(value);
  }
  return Object.fromEntries(values);
}

/** Decodes `+` and valid escapes. `raw` has one character for each byte. */
export function queryBytes(raw: string): Buffer {
  const bytes = Buffer.allocUnsafe(raw.length);
  let length = 0;
  for (let i = 0; i < raw.length; i++) {
    const escape = escapeAt(raw, i);
    bytes[length++] = escape >= 0 ? escape : raw[i] === '+' ? 0x20 : raw.charCodeAt(i);
    if (escape >= 0) i += 2;
  }
  return bytes.subarray(0, length);
}
