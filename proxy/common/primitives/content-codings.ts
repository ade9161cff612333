// Decompresses a whole body by its `Content-Encoding`. The work is synchronous, so the limit also bounds its time.

import { brotliDecompressSync, unzipSync, zstdDecompressSync } from 'node:zlib';

/** Throws RangeError above the limit, and another Error for a body that is not valid in its coding. */
type Decoder = (body: Buffer, limit: { readonly maxOutputLength: number }) => Buffer;

/** Key: the name of the coding, in lower case. */
export const contentDecoders: ReadonlyMap<string, Decoder> = new Map<string, Decoder>([
  ['gzip', unzipSync],
  ['x-gzip', unzipSync],
  ['deflate', unzipSync],
  ['br', brotliDecompressSync],
  ['zstd', zstdDecompressSync],
]);

/** No text begins with these bytes (RFC 1952 2.3.1). */
export function isGzip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}
