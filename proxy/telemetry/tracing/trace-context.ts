// Reads a request's trace context (W3C Trace Context, https://www.w3.org/TR/trace-context/).

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

interface TraceContext {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** The sender's span ID, 16 hexadecimal digits. */
  readonly parentId: string;
  /** The sender records the trace. */
  readonly sampled: boolean;
  /** The sender promises that the trace ID is random, which samplers rely on. */
  readonly random: boolean;
}

/** By character code: 1 for a hexadecimal digit in lower case, 3 if it is not zero. */
const digits = new Uint8Array(256).fill(3, 0x31, 0x3a).fill(3, 0x61, 0x67).fill(1, 0x30, 0x31);
const anyNumber = 1;
const notZero = 3;

/** Returns null unless there is exactly one `traceparent` and it is valid. */
export function readTraceparent(headers: HeaderList): TraceContext | null {
  const first = headers.indexOf('traceparent');
  if (first === -1 || headers.indexOf('traceparent', first + 1) !== -1) return null;
  // VERSION-TRACE-PARENT-FLAGS. Later versions may add fields after a dash; version `ff` is invalid.
  const text = headers.values[first] as string;
  const version = text.slice(0, 2);
  if (text.length !== 55 && (version === '00' || text[55] !== '-')) return null;
  if (version === 'ff' || text[2] !== '-' || text[35] !== '-' || text[52] !== '-') return null;
  if (numberIn(text, 3, 35) !== notZero || numberIn(text, 36, 52) !== notZero) return null;
  if (numberIn(text, 0, 2) < anyNumber || numberIn(text, 53, 55) < anyNumber) return null;
  const digit = text.charCodeAt(54);
  const flags = digit - (digit < 0x61 ? 0x30 : 0x57);
  return {
    traceId: text.slice(3, 35),
    parentId: text.slice(36, 52),
    sampled: (flags & 1) !== 0,
    random: (flags & 2) !== 0,
  };
}

/** 0 unless all characters are hexadecimal digits. A regular expression would slow every traced request. */
function numberIn(text: string, from: number, to: number): number {
  let all = anyNumber;
  let some = 0;
  for (let i = from; i < to; i++) {
    const kind = digits[text.charCodeAt(i)] ?? 0;
    all &= kind;
    some |= kind;
  }
  return all * some;
}
