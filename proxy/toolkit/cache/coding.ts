// Checks that a compressed body can be decoded before it is stored, so that one damaged response is not served for hours.

import type { Transform } from 'node:stream';
import { createBrotliDecompress, createGunzip, createZstdDecompress } from 'node:zlib';
import { HeldBytes } from '#proxy/protocols/exchange/memory-budget.ts';

const decoders = new Map<string, (options: { chunkSize: number }) => Transform>([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['br', createBrotliDecompress],
  ['zstd', createZstdDecompress],
]);

/** Bounds the work for one response. A body that expands further is not stored. */
const maxDecodedBytes = 128 * 1024 * 1024;
/** Estimated memory of a decoder. */
const decoderBytes = 256 * 1024;

/** Calls `done` at once if the coding is absent or unknown. */
export function checkCoding(coding: string | undefined, body: Buffer, done: (isValid: boolean) => void): void {
  const decoder = decoders.get(coding?.toLowerCase() ?? '')?.({ chunkSize: 64 * 1024 });
  if (decoder === undefined) return done(true);
  const held = new HeldBytes(null);
  held.add(body.length + decoderBytes);
  let decoded = 0;
  let isValid = false;
  decoder
    .on('data', (data: Buffer) => {
      decoded += data.length;
      if (decoded > maxDecodedBytes) decoder.destroy();
    })
    .on('end', () => (isValid = true))
    .on('error', () => (isValid = false))
    .on('close', () => {
      held.release();
      done(isValid);
    })
    .end(body);
}
