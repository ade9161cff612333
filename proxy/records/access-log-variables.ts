// The value of each variable of a template. `escape` is applied to all text that a client, a server or an object chose.

import { isPlainVariable, type PlainVariable, type TemplateVariable } from '#proxy/contract/access-log.ts';
import {
  formatHeader,
  formatHeaders,
  formatSpan,
  formatTags,
  formatTime,
  short,
  threeDigits,
  userAgent,
} from './access-log-fields.ts';
import type { RequestRecord } from './record.ts';

export type Escape = (text: string) => string;
export type Piece = (record: RequestRecord, escape: Escape) => string;

const pieces: Readonly<Record<PlainVariable, Piece>> = {
  Time: (record) => formatTime(record.time),
  TimeCommon: (record) => commonTime(record.time),
  RemoteAddr: (record) => hostPort(record.peer.address, record.peer.port),
  RealIP: (record, escape) => escape(record.realIp),
  RequestID: (record, escape) => escape(record.requestId),
  TraceID: (record) => record.traceId,
  SpanID: (record) => record.spanId,
  Method: (record, escape) => escape(short(record.method)),
  Scheme: (record, escape) => escape(short(record.scheme)),
  Host: (record, escape) => escape(short(record.authority)),
  URI: (record, escape) => escape(short(record.target)),
  Path: ({ target }, escape) => escape(short(target.slice(0, queryAt(target)))),
  Query: ({ target }, escape) => escape(short(target.slice(queryAt(target) + 1))),
  Proto: (record) => protocolOf(record.version),
  UserAgent: (record, escape) => escape(userAgent(record)),
  StatusCode: (record) => String(record.status),
  Duration: (record) => formatSpan(record.durationMs),
  DurationMs: (record) => milliseconds(record.durationMs),
  ReqSize: (record) => String(record.bytesIn),
  RespSize: (record) => String(record.bytesOut),
  ReqHeaders: (record, escape) => formatHeaders(record.requestHeaders, escape),
  RespHeaders: (record, escape) => formatHeaders(record.responseHeaders, escape),
  Owner: ({ owner }, escape) => escape(owner.slice(owner.indexOf('/') + 1)),
  Pipeline: (record, escape) => escape(record.pipelineTitle),
  UpstreamAddr: ({ upstreams }, escape) => escape(upstreams.at(-1)?.endpoint ?? ''),
  UpstreamStatus: ({ upstreams }) => String(upstreams.at(-1)?.status ?? 0),
  UpstreamDurationMs: ({ upstreams }) => milliseconds(upstreams.at(-1)?.durationMs ?? 0),
  Attempts: ({ upstreams }) => String(upstreams.length),
  Error: (record) => record.error ?? '',
  ErrorLayer: (record) => record.errorLayer,
  Tags: formatTags,
};

/** An unknown variable stands for nothing, as in Easegress's template with a missing field. */
export function pieceOf({ name, header }: TemplateVariable): Piece {
  if (header !== '') {
    return name === 'ReqHeader'
      ? (record, escape) => escape(formatHeader(record.requestHeaders, header))
      : (record, escape) => escape(formatHeader(record.responseHeaders, header));
  }
  return isPlainVariable(name) ? pieces[name] : () => '';
}

function queryAt(target: string): number {
  const at = target.indexOf('?');
  return at === -1 ? target.length : at;
}

let secondOfText = Number.NaN;
let textOfSecond = '';

/** `24/Nov/2026:07:05:09 +0000`, as the common log format has it. */
function commonTime(ms: number): string {
  const second = Math.floor(ms / 1000);
  if (second !== secondOfText) {
    const [, day, month, year, time] = new Date(second * 1000).toUTCString().split(' ');
    secondOfText = second;
    textOfSecond = `${day}/${month}/${year}:${time} +0000`;
  }
  return textOfSecond;
}

/** `12.340`, by whole numbers like formatSpan. */
function milliseconds(ms: number): string {
  const micros = Math.round(ms * 1000);
  const whole = Math.floor(micros / 1000);
  return `${whole}.${threeDigits(micros - whole * 1000)}`;
}

export function hostPort(address: string, port: number): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

export function protocolOf(version: string): string {
  if (version === '1.1') return 'HTTP/1.1';
  return version === '2' ? 'HTTP/2.0' : `HTTP/${version}`;
}
