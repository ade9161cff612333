import { hash } from 'node:crypto';

const scratch = Buffer.alloc(32);

/** The first 128 bits, in hex. Allocating a buffer per hash would cost as much as the hashing itself. */
export function shortDigest(text: string): string {
  // A slice would keep the whole text alive.
  scratch.write(hash('sha256', text, 'hex'), 0, 32, 'latin1');
  return scratch.toString('latin1', 0, 32);
}

export function sha256Hex(data: string | Uint8Array): string {
  return hash('sha256', data, 'hex');
}

export function sha256(data: string | Uint8Array): Buffer {
  return hash('sha256', data, 'buffer');
}
