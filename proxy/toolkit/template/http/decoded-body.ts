// Decompresses a body for a template, and converts its charset. A copied request keeps the client's Accept-Encoding, so
// servers compress their responses whenever the client is a browser.

import { isUtf8 } from 'node:buffer';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { contentDecoders } from '#proxy/common/primitives/content-codings.ts';
import { textOfBytes } from '../bytes.ts';
import { Fault, LimitFault } from '../errors.ts';

/** The same limit as for bodies that are not compressed. It also bounds the time spent on the data thread. */
const limit = { maxOutputLength: 4 * 1024 * 1024 };

/** Returns the body unchanged if it has no known coding. Throws Fault, or LimitFault if it is too large. */
export function decodedBody(headers: HeaderList, body: Buffer): Buffer {
  const coding = headers.get('content-encoding')?.toLowerCase() ?? '';
  const decode = contentDecoders.get(coding);
  if (decode === undefined || body.length === 0) return body;
  try {
    return decode(body, limit);
  } catch (error) {
    if (error instanceof RangeError) throw new LimitFault('the body is larger than 4 MiB when decompressed');
    throw new Fault(`the body is not valid ${coding}`);
  }
}

/**
 * The text of a decompressed JSON or YAML body. Valid UTF-8 wins over the declared charset, because many servers declare
 * ISO-8859-1 whatever they send. UTF-16 without accents is valid UTF-8 too, but has NUL bytes.
 */
export function documentText(headers: HeaderList, body: Buffer): string {
  const charset = isUtf8(body) && !body.includes(0) ? null : charsetOf(headers, body);
  if (charset === null) return textOfBytes(body);
  try {
    return new TextDecoder(charset).decode(body);
  } catch (error) {
    // The charset is unknown.
    if (error instanceof RangeError) return textOfBytes(body);
    throw error;
  }
}

/** Null for UTF-8, which is the default. */
function charsetOf(headers: HeaderList, body: Buffer): string | null {
  const mark = body.toString('hex', 0, 2);
  if (mark === 'fffe') return 'utf-16le';
  if (mark === 'feff') return 'utf-16be';
  const [, charset = 'utf-8'] = /;\s*charset="?([\w.:-]+)/i.exec(headers.get('content-type') ?? '') ?? [];
  return /^utf-?8$/i.test(charset) ? null : charset;
}
