// Random IDs of traces and spans. They are made in bulk and already have the form of a header, so that the usual request
// needs three substrings and no concatenation.

import { randomFillSync } from 'node:crypto';

/** A `traceparent` has 55 characters, and a byte gives two. */
const stride = 56;
const random = Buffer.alloc((256 * stride) / 2);
const characters = Buffer.alloc(256 * stride);
let text = '';
let used = 0;

/** The header of a new trace that is not sampled: `00-TRACE-SPAN-00`. */
export function newTraceparent(): string {
  if (used === text.length) refill();
  used += stride;
  return text.slice(used - stride, used - 1);
}

export function traceIdIn(traceparent: string): string {
  return traceparent.slice(3, 35);
}

export function spanIdIn(traceparent: string): string {
  return traceparent.slice(36, 52);
}

export function newSpanId(): string {
  return spanIdIn(newTraceparent());
}

function refill(): void {
  characters.write(randomFillSync(random).toString('hex'), 'latin1');
  for (let at = 0; at < characters.length; at += stride) {
    characters[at] = characters[at + 1] = characters[at + 53] = characters[at + 54] = 0x30;
    characters[at + 2] = characters[at + 35] = characters[at + 52] = 0x2d;
  }
  text = characters.toString('latin1');
  used = 0;
}
