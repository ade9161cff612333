// Random trace and span IDs. They are generated in bulk, already in header format, so that a typical request needs
// three substrings and no concatenation.

import { randomFillSync } from 'node:crypto';

/** A `traceparent` has 55 characters, and each byte yields two. */
const stride = 56;
const perText = 512;
const random = Buffer.alloc((perText * stride) / 2);
const characters = Buffer.alloc(perText * stride);

interface Supply {
  text: string;
  used: number;
}

/** IDs of spans wait in queues, so they have their own supply: a substring retains its whole source string. */
const ofSpans: Supply = { text: '', used: 0 };
const ofUnsampled: Supply = { text: '', used: 0 };

/** Returns new IDs as `00-TRACE-SPAN-00`, the header of a new trace that is not sampled. */
export function newTraceparent(isSampled: boolean): string {
  const supply = isSampled ? ofSpans : ofUnsampled;
  if (supply.used === supply.text.length) refill(supply);
  const { text, used } = supply;
  supply.used = used + stride;
  return text.slice(used, used + stride - 1);
}

export function traceIdIn(traceparent: string): string {
  return traceparent.slice(3, 35);
}

export function spanIdIn(traceparent: string): string {
  return traceparent.slice(36, 52);
}

export function newSpanId(): string {
  return spanIdIn(newTraceparent(true));
}

function refill(supply: Supply): void {
  characters.write(randomFillSync(random).toString('hex'), 'latin1');
  for (let at = 0; at < characters.length; at += stride) {
    characters[at] = characters[at + 1] = characters[at + 53] = characters[at + 54] = 0x30;
    characters[at + 2] = characters[at + 35] = characters[at + 52] = 0x2d;
  }
  supply.text = characters.toString('latin1');
  supply.used = 0;
}
