// Reads and writes the headers that carry a trace: W3C Trace Context (https://www.w3.org/TR/trace-context/) and both
// forms of B3 (https://github.com/openzipkin/b3-propagation). Invalid headers start a new trace and never fail a request.

import type { HeaderFormat } from '#proxy/common/contract/units/tracing.ts';
import { type HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import { readTraceparent } from './trace-context.ts';

/** Sets of formats are sums of these bits. */
export const formatBits = { 'trace-context': 1, b3: 2, 'b3-multi': 4 } as const satisfies Record<HeaderFormat, number>;
const { 'trace-context': w3c, b3: single, 'b3-multi': multi } = formatBits;

export interface IncomingTraceContext {
  /** 32 digits. B3 allows a decision without IDs: both are then ''. */
  readonly traceId: string;
  readonly parentId: string;
  /** Null leaves the decision to the receiver. */
  readonly sampled: boolean | null;
  /** B3's flag that asks all services to keep the trace. */
  readonly debug?: boolean;
  /** The Trace Context Level 2 flag that marks the trace ID as random. */
  readonly random?: boolean;
}

export interface OutgoingTraceContext {
  readonly traceId: string;
  readonly isSampled: boolean;
  readonly isDebug: boolean;
  readonly isRandom: boolean;
}

/** The formats whose headers are present, valid or not. Uses a single pass, because most requests have none. */
export function formatsIn({ names }: HeaderList): number {
  let formats = 0;
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const { length } = name;
    if (length !== 2 && length !== 17 && (length < 10 || length > 12)) continue;
    const initial = name.charCodeAt(0) | 0x20;
    // `t`, `x` or `b`.
    if (initial === 0x74 || initial === 0x78 || initial === 0x62) formats |= formatOf(name);
  }
  return formats;
}

function formatOf(name: string): number {
  if (sameName(name, 'traceparent') || sameName(name, 'tracestate')) return w3c;
  if (sameName(name, 'b3')) return single;
  return name[3] === '3' && name.slice(0, 5).toLowerCase() === 'x-b3-' ? multi : 0;
}

/** The format `preferred` wins if the request has several. A `tracestate` that does not belong to the result is removed. */
export function takeIncoming(headers: HeaderList, formats: number, preferred: number): IncomingTraceContext | null {
  const b3 = (formats & single ? readSingle(headers) : null) ?? (formats & multi ? readMulti(headers) : null);
  if ((formats & w3c) === 0) return b3;
  const parent = readTraceparent(headers);
  const taken = preferred === w3c || b3 === null || b3.traceId === '' ? (parent ?? b3) : b3;
  const state = headers.has('tracestate') ? headers.getAll('tracestate').join(',') : null;
  if (state !== null && (parent === null || parent.traceId !== taken?.traceId || !isTraceState(state))) {
    headers.delete('tracestate');
  }
  return taken;
}

const b3Trace = /^(?!0+$)(?:[0-9a-f]{16}){1,2}$/;
const b3Span = /^(?!0+$)[0-9a-f]{16}$/;
const decisions = new Map([
  ['0', false],
  ['false', false],
  ['1', true],
  ['true', true],
  ['d', true],
]);

function readSingle(headers: HeaderList): IncomingTraceContext | null {
  const [first = '', spanId, decision] = (headers.get('b3') ?? '').split('-', 3);
  return spanId === undefined ? b3Of(undefined, undefined, first) : b3Of(first, spanId, decision);
}

function readMulti(headers: HeaderList): IncomingTraceContext | null {
  const decision = headers.get('x-b3-flags') === '1' ? 'd' : headers.get('x-b3-sampled');
  // Some tracers print IDs as numbers, without leading zeros.
  const traceId = headers.get('x-b3-traceid')?.padStart(32, '0');
  return b3Of(traceId, headers.get('x-b3-spanid')?.padStart(16, '0'), decision);
}

function b3Of(traceId: string | undefined, parentId: string | undefined, decision = ''): IncomingTraceContext | null {
  const sampled = decisions.get(decision) ?? null;
  const debug = decision === 'd';
  if (traceId === undefined) return sampled === null ? null : { traceId: '', parentId: '', sampled, debug };
  if (parentId === undefined || !b3Trace.test(traceId) || !b3Span.test(parentId)) return null;
  return { traceId: traceId.padStart(32, '0'), parentId, sampled, debug };
}

/** W3C Trace Context 3.3.1.3. A member may be empty. */
const stateMember = /^(?:[a-z0-9][a-z0-9_*/@-]{0,255}=[\x20-\x2b\x2d-\x3c\x3e-\x7e]{1,256})?$/;

function isTraceState(text: string): boolean {
  const members = text.split(',').filter((member) => member.trim() !== '');
  return members.length > 0 && members.length <= 32 && members.every((member) => stateMember.test(member.trim()));
}

/** Keeps `tracestate`, which is passed on as it is. */
export function removeFormats(headers: HeaderList, formats: number): void {
  if (formats & w3c) headers.delete('traceparent');
  if (formats & single) headers.delete('b3');
  if (formats & multi) for (const name of multiNames) headers.delete(name);
}

const multiNames = ['x-b3-traceid', 'x-b3-spanid', 'x-b3-parentspanid', 'x-b3-sampled', 'x-b3-flags'];

/** The headers must not have these formats yet. */
export function addFormats(headers: HeaderList, formats: number, trace: OutgoingTraceContext, spanId: string): void {
  const { traceId, isSampled, isDebug, isRandom } = trace;
  const flags = isRandom ? (isSampled ? '-03' : '-02') : isSampled ? '-01' : '-00';
  if (formats & w3c) headers.appendValid('traceparent', `00-${traceId}-${spanId}${flags}`);
  if (formats === w3c) return;
  const id = shortTraceId(traceId);
  const decision = isSampled ? '1' : '0';
  if (formats & single) headers.appendValid('b3', `${id}-${spanId}-${isDebug ? 'd' : decision}`);
  if ((formats & multi) === 0) return;
  headers.appendValid('X-B3-TraceId', id);
  headers.appendValid('X-B3-SpanId', spanId);
  headers.appendValid(isDebug ? 'X-B3-Flags' : 'X-B3-Sampled', decision);
}

/** The formats whose headers name that trace. */
export function formatsNaming(headers: HeaderList, traceId: string): number {
  const id = shortTraceId(traceId);
  return (
    (headers.get('traceparent')?.includes(id) === true ? w3c : 0) |
    (headers.get('b3')?.startsWith(id) === true ? single : 0) |
    (headers.get('x-b3-traceid') === id ? multi : 0)
  );
}

/** In B3 a 64-bit ID keeps its length. */
export function shortTraceId(traceId: string): string {
  return traceId.startsWith('0000000000000000') ? traceId.slice(16) : traceId;
}
