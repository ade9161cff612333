// Bodies in which each byte depends only on its offset. Backends and clients can verify any chunk as it arrives,
// without buffering.

import type { Writable } from 'node:stream';

const period = 23;
const whole = Buffer.alloc(1024 * 1024 + period);
for (let at = 0; at < whole.length; at++) whole[at] = 97 + (at % period);

export const largestPiece = 1024 * 1024;

/** `length` bytes of the body from offset `at`. Do not modify them. */
export function patternAt(at: number, length: number): Buffer {
  const from = at % period;
  return whole.subarray(from, from + length);
}

/** Whether `piece` matches the pattern at offset `at`. */
export function isPattern(piece: Buffer, at: number): boolean {
  for (let done = 0; done < piece.length; done += largestPiece) {
    const part = piece.subarray(done, done + largestPiece);
    if (!part.equals(patternAt(at + done, part.length))) return false;
  }
  return true;
}

/** Sends this many bytes and ends the body. Stops early if `answered` comes first. */
export async function sendPattern(to: Writable, bytes: number, answered: Promise<unknown>): Promise<void> {
  let early = false;
  const over = answered.then(
    () => (early = true),
    () => (early = true),
  );
  for (let at = 0; at < bytes && !early;) {
    const piece = patternAt(at, Math.min(32 * 1024, bytes - at));
    at += piece.length;
    if (!to.write(piece)) await Promise.race([over, new Promise((resolve) => to.once('drain', resolve))]);
  }
  to.end();
}
