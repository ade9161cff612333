// Compresses many units into blocks of a few kilobytes, which the main thread sends to data threads, keeps, and writes
// to disk. Units are repetitive, so even the fastest compression level shrinks the JSON to a tenth.

import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { WireUnit } from '#proxy/common/contract/messages.ts';

/** A larger block compresses only slightly better, and costs more to read. */
export const unitsPerBlock = 256;

export type Packed = WireUnit | Uint8Array;

const made = new WeakMap<readonly WireUnit[], readonly Uint8Array[]>();

/** Packs a change only once: every thread, the table and the disk get the same blocks. */
export function blocksOf(units: readonly WireUnit[]): readonly Uint8Array[] {
  const known = made.get(units);
  if (known !== undefined) return known;
  const blocks = Array.from(runsOf(units), packUnits);
  made.set(units, blocks);
  return blocks;
}

/** Groups units into blocks. A large unit gets its own, because many would exceed the maximum string length. */
export function* runsOf(units: readonly WireUnit[]): Generator<readonly WireUnit[]> {
  let from = 0;
  for (const [at, { large }] of units.entries()) {
    if (at > from && (large !== undefined || at - from === unitsPerBlock)) {
      yield units.slice(from, at);
      from = at;
    }
    if (large === undefined) continue;
    yield [units[at] as WireUnit];
    from = at + 1;
  }
  if (from < units.length) yield units.slice(from);
}

const quick = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** Reused for the text to compress. Otherwise ten thousand Ingresses would leave 34 MB of garbage buffers. */
let scratch = Buffer.allocUnsafeSlow(256 * 1024);
const largestScratch = 4 * 1024 * 1024;

/** Returns a buffer that retains no more memory than its length. */
export function packUnits(units: readonly WireUnit[]): Buffer {
  const packed = zstdCompressSync(bytesOf(JSON.stringify(units)), quick);
  const bytes = Buffer.allocUnsafeSlow(packed.length);
  packed.copy(bytes);
  return bytes;
}

/** The inverse of packUnits(). */
export function unpackUnits(bytes: Uint8Array): WireUnit[] {
  return JSON.parse(zstdDecompressSync(bytes).toString()) as WireUnit[];
}

/** The result is valid until the next call. */
function bytesOf(text: string): Buffer {
  const maxBytes = text.length * 3;
  if (maxBytes > largestScratch) return Buffer.from(text);
  if (maxBytes > scratch.length) scratch = Buffer.allocUnsafeSlow(maxBytes);
  return scratch.subarray(0, scratch.write(text));
}
