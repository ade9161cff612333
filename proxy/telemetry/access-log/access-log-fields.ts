// Pieces that the text and the JSON form of an access-log line share: times, durations, the trace, headers.

import { type HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineTrace, TraceStep } from '#proxy/pipeline/trace.ts';
import type { Operation } from '#proxy/pipeline/request-trace.ts';
import { fixed, type FixedText } from '#proxy/common/process/metrics/text-bytes.ts';
import { maskCredentialParameters } from '#proxy/common/primitives/text/credential-parameters.ts';
import type { LogLine } from './access-log-line.ts';
import { loggedCalls, type RequestRecord } from '#proxy/telemetry/metrics/record.ts';

const maxHeaders = 8192;

const texts = {
  zone: fixed('Z'),
  point: fixed('.'),
  micros: fixed('us'),
  millis: fixed('ms'),
  seconds: fixed('s'),
  pipeline: fixed('pipeline('),
  noStep: fixed('): <empty>'),
  firstStep: fixed('): '),
  nextStep: fixed(')->'),
  open: fixed('('),
  comma: fixed(','),
  close: fixed(')'),
  nextTag: fixed(' | '),
  duration: fixed('#duration: '),
  space: fixed(' '),
  consumer: fixed('consumer: '),
  user: fixed('user: '),
  operation: fixed('operation: '),
  colon: fixed(': '),
};

export function userAgent(record: RequestRecord): string {
  return record.requestHeaders.get('user-agent') ?? '';
}

let secondOfText = Number.NaN;
let textOfSecond = fixed('');

/** RFC 3339 in UTC with milliseconds. Each second is formatted only once. */
export function writeTime(line: LogLine, ms: number): void {
  const whole = Math.floor(ms);
  const second = Math.floor(whole / 1000);
  if (second !== secondOfText) {
    secondOfText = second;
    textOfSecond = fixed(new Date(second * 1000).toISOString().slice(0, 20));
  }
  line.fixed(textOfSecond);
  line.digits(whole - second * 1000, 3);
  line.fixed(texts.zone);
}

/** `12us`, `1.2ms`, `3.4s`. Only whole numbers are printed: turning a fraction into text costs five times as much. */
export function writeSpan(line: LogLine, ms: number): void {
  if (ms < 1) {
    line.number(Math.max(0, Math.round(ms * 1000)));
    line.fixed(texts.micros);
    return;
  }
  const tenths = Math.round((ms < 1000 ? ms : ms / 1000) * 10);
  const whole = Math.floor(tenths / 10);
  line.number(whole);
  if (tenths !== whole * 10) {
    line.fixed(texts.point);
    line.digits(tenths - whole * 10, 1);
  }
  line.fixed(ms < 1000 ? texts.millis : texts.seconds);
}

/** A duration to the microsecond: in milliseconds with 3 decimals, or in seconds with 6. */
export function writeDuration(line: LogLine, ms: number, decimals: 3 | 6): void {
  const micros = Math.max(0, Math.round(ms * 1000));
  const unit = decimals === 3 ? 1000 : 1_000_000;
  const whole = Math.floor(micros / unit);
  line.number(whole);
  line.fixed(texts.point);
  line.digits(micros - whole * unit, decimals);
}

/** `pipeline(line): add(2us)->send(clientError,11.8ms)`. */
export function writeTrace(line: LogLine, { pipeline, steps }: PipelineTrace): void {
  line.fixed(texts.pipeline);
  line.name(pipeline);
  for (let i = 0; i < steps.length; i++) {
    const { node, result: returned, durationMs, shortcut } = steps[i] as TraceStep;
    const result = shortcut ?? returned;
    line.fixed(i === 0 ? texts.firstStep : texts.nextStep);
    line.name(node);
    line.fixed(texts.open);
    if (result !== '') {
      line.value(result);
      line.fixed(texts.comma);
    }
    writeSpan(line, durationMs);
  }
  line.fixed(steps.length === 0 ? texts.noStep : texts.close);
}

/** Easegress's tags: traces, upstream calls, filter remarks, and why the gateway generated the response. */
export function writeTags(line: LogLine, record: RequestRecord): void {
  const start = line.length;
  for (const trace of record.traces) {
    separateTags(line, start);
    writeTrace(line, trace);
  }
  for (const { title, endpoint, durationMs } of loggedCalls(record)) {
    separateTags(line, start);
    line.name(title);
    line.fixed(texts.duration);
    writeSpan(line, durationMs);
    line.fixed(texts.space);
    line.name(endpoint);
  }
  for (const tag of record.tags) {
    separateTags(line, start);
    line.value(tag);
  }
  if (record.consumer) {
    separateTags(line, start);
    line.fixed(texts.consumer);
    line.value(record.consumer);
  }
  if (record.user) {
    separateTags(line, start);
    line.fixed(texts.user);
    line.short(record.user);
  }
  if (record.operationId) {
    separateTags(line, start);
    line.fixed(texts.operation);
    line.value(record.operationId);
  }
  if (record.operations)
    for (const operation of record.operations) {
      separateTags(line, start);
      writeAttributes(line, operation, asText);
    }
  if (record.error === null) return;
  separateTags(line, start);
  line.value(record.errorLayer);
  line.fixed(texts.colon);
  line.value(record.error);
  if (record.errorDetail === '') return;
  line.fixed(texts.colon);
  line.short(maskCredentialParameters(record.errorDetail));
}

/** How attributes are written in one format. `names` has the text before each value. */
export interface AttributeStyle {
  readonly names: Map<string, FixedText>;
  readonly before: (name: string) => string;
  readonly between: FixedText;
  readonly quote: FixedText;
}

const asText: AttributeStyle = {
  names: new Map(),
  before: (name) => `${name}=`,
  between: texts.space,
  quote: fixed(''),
};

export function writeAttributes(line: LogLine, operation: Operation, style: AttributeStyle): void {
  const start = line.length;
  for (const [name, value] of Object.entries(operation.attributes())) {
    if (line.length > start) line.fixed(style.between);
    line.fixed(style.names.getOrInsertComputed(name, () => fixed(style.before(name))));
    if (typeof value === 'string') line.fixed(style.quote);
    line.value(String(value));
    if (typeof value === 'string') line.fixed(style.quote);
  }
}

function separateTags(line: LogLine, start: number): void {
  if (line.length > start) line.fixed(texts.nextTag);
}

const secretNames = ['authorization', 'proxy-authorization', 'cookie', 'set-cookie'];
const secretParts = ['token', 'secret', 'password', 'api-key', 'apikey', 'session', 'credential', 'signature'];

/** `Name: value, …`; values that may be credentials are left out. */
export function writeHeaders(line: LogLine, headers: HeaderList | null): void {
  if (headers === null) return;
  const fields = headers.names.map((name, i) => `${name}: ${loggedValue(name, headers.values[i] as string)}`);
  line.short(fields.join(', '), maxHeaders);
}

/** The values of one header, if there are any. */
export function writeHeader(line: LogLine, headers: HeaderList | null, lower: string): void {
  if (headers?.has(lower) === true) line.short(loggedValue(lower, headers.getAll(lower).join(', ')));
}

/** Headers such as `Referer` and `Location` hold URLs. */
function loggedValue(name: string, value: string): string {
  return isSecret(name) ? '***' : maskCredentialParameters(value);
}

function isSecret(name: string): boolean {
  if (secretNames.some((secret) => sameName(name, secret))) return true;
  const lower = name.toLowerCase();
  return secretParts.some((part) => lower.includes(part));
}
