// What a request says of the trace that it belongs to (W3C Trace Context, https://www.w3.org/TR/trace-context/).

import type { HeaderList } from '#proxy/exchange/headers.ts';

export interface TraceContext {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** The sender's span ID, 16 hexadecimal digits. */
  readonly parentId: string;
  /** The sender records the trace. */
  readonly sampled: boolean;
  /** `tracestate`, `` = none. */
  readonly state: string;
}

/** Later versions may have more behind a dash; `ff` is none. */
const traceparent = /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;

/** Null without a valid `traceparent`, of which there must be one. */
export function readTraceContext(headers: HeaderList): TraceContext | null {
  const parent = readTraceparent(headers);
  return parent === null ? null : { ...parent, state: headers.getAll('tracestate').join(',') };
}

export function readTraceparent(headers: HeaderList): Omit<TraceContext, 'state'> | null {
  const first = headers.indexOf('traceparent');
  if (first === -1 || headers.indexOf('traceparent', first + 1) !== -1) return null;
  const parts = traceparent.exec(headers.values[first] as string);
  if (parts === null) return null;
  const [, version, traceId = '', parentId = '', flags = '', more] = parts;
  if (version === '00' && more !== undefined) return null;
  const sampled = (Number.parseInt(flags, 16) & 1) === 1;
  return { traceId, parentId, sampled };
}
