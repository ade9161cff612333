// Random IDs of traces and spans. Random bytes are fetched and converted in bulk, so that an ID is only a substring.

import { randomFillSync } from 'node:crypto';

const bytes = Buffer.alloc(8192);
let digits = '';
let used = 0;

export function newTraceId(): string {
  return take(32);
}

export function newSpanId(): string {
  return take(16);
}

function take(length: number): string {
  if (used + length > digits.length) {
    digits = randomFillSync(bytes).toString('hex');
    used = 0;
  }
  return digits.slice(used, (used += length));
}
