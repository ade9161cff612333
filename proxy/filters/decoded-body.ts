// Decompresses a body for a template. A copied request keeps the client's Accept-Encoding, so servers compress
// their responses whenever the client is a browser.

import { brotliDecompressSync, unzipSync, zstdDecompressSync } from 'node:zlib';
import type { HeaderList } from '#proxy/exchange/headers.ts';
import { Fault, LimitFault } from '#proxy/template/errors.ts';

/** The same limit as for bodies that are not compressed. It also bounds the time spent on the data thread. */
const limit = { maxOutputLength: 4 * 1024 * 1024 };

const decoders = new Map<string, (body: Buffer, options: typeof limit) => Buffer>([
  ['gzip', unzipSync],
  ['x-gzip', unzipSync],
  ['deflate', unzipSync],
  ['br', brotliDecompressSync],
  ['zstd', zstdDecompressSync],
]);

/** A template may use a body many times, for example in a loop. */
const decoded = new WeakMap<Buffer, Buffer>();

/** Returns the body unchanged if it has no known coding. Throws Fault, or LimitFault if it is too large. */
export function decodedBody(headers: HeaderList, body: Buffer): Buffer {
  const coding = headers.get('content-encoding')?.toLowerCase() ?? '';
  const decode = decoders.get(coding);
  if (decode === undefined || body.length === 0) return body;
  try {
    const plain = decoded.get(body) ?? decode(body, limit);
    decoded.set(body, plain);
    return plain;
  } catch (error) {
    if (error instanceof RangeError) throw new LimitFault('the body is larger than 4 MiB when decompressed');
    throw new Fault(`the body is not valid ${coding}`);
  }
}
