// Pieces that the text and the JSON form of an access-log line share: times, durations, the trace, headers.

import type { HeaderList } from '#proxy/exchange/headers.ts';
import { sameName } from '#proxy/exchange/headers.ts';
import type { PipelineTrace } from '#proxy/pipeline/trace.ts';
import { escapeText } from './access-log-escape.ts';
import type { RequestRecord } from './record.ts';

const maxText = 512;
const maxHeaders = 8192;

/** A text that a client chose, cut at 512 characters as Easegress cuts the URI. */
export function short(text: string): string {
  return cut(text, maxText);
}

export function userAgent(record: RequestRecord): string {
  return short(record.requestHeaders.get('user-agent') ?? '');
}

function cut(text: string, most: number): string {
  return text.length <= most ? text : `${text.slice(0, most)}...`;
}

const digitTexts = Array.from({ length: 1000 }, (_, value) => String(value).padStart(3, '0'));

/** For a whole number from 0 to 999. */
export function threeDigits(value: number): string {
  return digitTexts[value] as string;
}

let secondOfText = Number.NaN;
let textOfSecond = '';

/** RFC 3339 in UTC with milliseconds. The text of a second is made once. */
export function formatTime(ms: number): string {
  const whole = Math.floor(ms);
  const second = Math.floor(whole / 1000);
  if (second !== secondOfText) {
    secondOfText = second;
    textOfSecond = new Date(second * 1000).toISOString().slice(0, 20);
  }
  return `${textOfSecond}${threeDigits(whole - second * 1000)}Z`;
}

/** Texts of the spans below 100 ms: by microseconds below 1 ms, then by tenths of a millisecond. */
const spanTexts = Array.from({ length: 2002 }, () => '');

/** `12us`, `1.2ms`, `3.4s`. Only whole numbers are printed: turning a fraction into text costs five times as much. */
export function formatSpan(ms: number): string {
  if (ms < 1) return (spanTexts[Math.max(0, Math.round(ms * 1000))] ||= `${Math.max(0, Math.round(ms * 1000))}us`);
  if (ms < 100) return (spanTexts[1001 + Math.round(ms * 10)] ||= `${tenths(ms)}ms`);
  return ms < 1000 ? `${tenths(ms)}ms` : `${tenths(ms / 1000)}s`;
}

function tenths(value: number): string {
  const all = Math.round(value * 10);
  const rest = all % 10;
  return rest === 0 ? String(all / 10) : `${(all - rest) / 10}.${rest}`;
}

/** `pipeline(line): add(2us)->send(clientError,11.8ms)`. Names are escaped one by one, which spares a copy of the text. */
export function formatTrace(trace: PipelineTrace, escape = escapeText): string {
  let line = `pipeline(${escape(trace.pipeline)}`;
  let before = '): ';
  for (const { node, result, durationMs } of trace.steps) {
    line += before + escape(node);
    line += (result === '' ? '(' : `(${escape(result)},`) + formatSpan(durationMs);
    before = ')->';
  }
  return trace.steps.length === 0 ? `${line}): <empty>` : `${line})`;
}

/** Easegress's tags: traces, upstream calls, filter remarks, and why the gateway generated the response. */
export function formatTags(record: RequestRecord, escape = escapeText): string {
  let tags = '';
  for (const trace of record.traces) tags = joinTag(tags, formatTrace(trace, escape));
  for (const { title, endpoint, durationMs } of record.upstreams) {
    tags = joinTag(tags, `${escape(title)}#duration: ${formatSpan(durationMs)} ${escape(endpoint)}`);
  }
  for (const tag of record.tags) tags = joinTag(tags, escape(tag));
  if (record.error !== null) {
    const detail = record.errorDetail === '' ? '' : `: ${escape(short(record.errorDetail))}`;
    tags = joinTag(tags, `${record.errorLayer}: ${record.error}${detail}`);
  }
  return tags;
}

function joinTag(tags: string, tag: string): string {
  return tags === '' ? tag : `${tags} | ${tag}`;
}

const secretNames = ['authorization', 'proxy-authorization', 'cookie', 'set-cookie'];
const secretParts = ['token', 'secret', 'password', 'api-key', 'apikey', 'session', 'credential', 'signature'];

/** `Name: value, …`; values that may be credentials are left out. */
export function formatHeaders(headers: HeaderList | null, escape = escapeText): string {
  if (headers === null) return '';
  let line = '';
  for (let i = 0; i < headers.length; i++) {
    const name = headers.names[i] as string;
    if (line !== '') line += ', ';
    line += `${name}: ${isSecret(name) ? '***' : (headers.values[i] as string)}`;
  }
  return escape(cut(line, maxHeaders));
}

/** The values of one header, not yet escaped; `` if there is none. */
export function formatHeader(headers: HeaderList | null, lower: string): string {
  if (headers?.has(lower) !== true) return '';
  return isSecret(lower) ? '***' : short(headers.getAll(lower).join(', '));
}

function isSecret(name: string): boolean {
  if (secretNames.some((secret) => sameName(name, secret))) return true;
  const lower = name.toLowerCase();
  return secretParts.some((part) => lower.includes(part));
}
