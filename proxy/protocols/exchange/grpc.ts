// The parts of gRPC that the gateway needs: detecting a call, mapping gateway errors to gRPC statuses, and deadlines. A
// call is otherwise an ordinary request: messages are not inspected, and the origin's response passes unchanged.
// https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md

import { STATUS_CODES } from 'node:http';
import { type ProxyErrorCode, proxyErrors } from './error.ts';
import type { ResponseHead } from './exchange.ts';
import { HeaderList, sameName } from './headers.ts';

const contentType = 'application/grpc';

/** Matches `application/grpc`, also with `+proto` or a parameter, and derived types (`application/grpc-web`). */
export function isGrpc(headers: HeaderList): boolean {
  const value = headers.get('content-type');
  return value !== undefined && value.startsWith(contentType);
}

/**
 * For a gRPC call, returns the name of binary metadata that is not base64, and removes the spaces from lists of values.
 * After either fault, grpc-java closes the connection, which also carries the calls of other clients.
 */
export function checkBinaryMetadata(headers: HeaderList): string | null {
  // grpc-java ignores the case of the content type.
  if (headers.get('content-type')?.toLowerCase().startsWith(contentType) !== true) return null;
  const { names, values } = headers;
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    if (!sameName(name.slice(-4), '-bin')) continue;
    const value = (values[i] = (values[i] as string).replaceAll(/\s/g, ''));
    try {
      for (const part of value.split(',')) Uint8Array.fromBase64(part);
    } catch {
      return name;
    }
  }
  return null;
}

/** UNKNOWN, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE and DATA_LOSS, which correspond to 5xx. Clients cause the others. */
export const grpcFailures: readonly number[] = [2, 4, 13, 14, 15];

const unknown = 2;
export const grpcNotFound = 5;
/**
 * https://github.com/grpc/grpc/blob/master/doc/http-grpc-status-mapping.md, which is for clients that can only guess. The
 * gateway knows that its 400 is the caller's fault, so that is INVALID_ARGUMENT instead of INTERNAL.
 */
const byStatus: Readonly<Record<number, number>> = {
  400: 3,
  401: 16,
  403: 7,
  404: 12,
  405: 12,
  408: 4,
  413: 8,
  414: 8,
  415: 3,
  421: 14,
  429: 14,
  431: 8,
  501: 12,
  502: 14,
  503: 14,
  504: 14,
};
/** Causes that have a more precise gRPC status than the one their HTTP status maps to. */
const byCause: Partial<Record<ProxyErrorCode, number>> = {
  DeadlineExceeded: 4,
  UpstreamTimeout: 4,
  UpstreamCancelled: 1,
  UpstreamTooLarge: 8,
  ConditionFailed: 12,
  Internal: 13,
  FilterFailed: 13,
};

export function grpcStatusOf(code: ProxyErrorCode, status: number): number {
  return byCause[code] ?? byStatus[status] ?? unknown;
}

/** Our own trailers-only response, with the `headers` of the HTTP response. It reveals only the HTTP status. */
export function grpcAnswer(code: ProxyErrorCode, status: number, headers: HeaderList | null): ResponseHead {
  const list = headers === null ? new HeaderList() : headers.clone();
  list.delete('content-length');
  list.delete('content-encoding');
  list.set('content-type', contentType);
  list.set('grpc-status', String(grpcStatusOf(code, status)));
  list.set('grpc-message', grpcMessageOf(code, status));
  return { status: 200, reason: '', headers: list };
}

/** Trailers for a response that the gateway aborts. */
export function grpcTrailers(code: ProxyErrorCode): HeaderList {
  const { status } = proxyErrors[code];
  return HeaderList.of(
    ['grpc-status', String(grpcStatusOf(code, status))],
    ['grpc-message', grpcMessageOf(code, status)],
  );
}

export function grpcMessageOf(code: ProxyErrorCode, status: number): string {
  if (code === 'DeadlineExceeded') return 'gateway: deadline exceeded';
  return encodeMessage(`gateway: ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd());
}

/** Percent-encodes a `grpc-message`: `%` and everything that is not printable ASCII are escaped as UTF-8 bytes. */
export function encodeMessage(text: string): string {
  let encoded = '';
  for (const byte of Buffer.from(text, 'utf8')) {
    if (byte >= 0x20 && byte <= 0x7e && byte !== 0x25) encoded += String.fromCharCode(byte);
    else encoded += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}

const units: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };
const maxDigits = 8;

/** Parses `grpc-timeout` into milliseconds. Returns -1 if it is missing or invalid, which leaves it to the origin. */
export function readTimeout(value: string | undefined): number {
  if (value === undefined) return -1;
  const digits = value.length - 1;
  const unit = units[value.charAt(digits)];
  if (unit === undefined || digits < 1 || digits > maxDigits) return -1;
  let amount = 0;
  for (let i = 0; i < digits; i++) {
    const digit = value.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return -1;
    amount = amount * 10 + digit;
  }
  return amount * unit;
}

/** Formats a `grpc-timeout` of at most `ms`, but never zero. */
export function writeTimeout(ms: number): string {
  const micros = Math.max(1, Math.floor(ms * 1000));
  if (micros < 1e8) return `${micros}u`;
  const whole = Math.floor(ms);
  return whole < 1e8 ? `${whole}m` : `${Math.min(99_999_999, Math.floor(ms / 1000))}S`;
}
