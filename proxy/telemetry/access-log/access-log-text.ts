// Access-log lines in Easegress's format: a text with {{Variables}}, compiled once per format.

import { maskCredentialParameters } from '#proxy/common/primitives/text/credential-parameters.ts';
import { accessLogLimits, isJsonTemplate, parseTemplate } from '#proxy/common/contract/units/access-log.ts';
import { fixed } from '#proxy/common/process/metrics/text-bytes.ts';
import { userAgent, writeSpan, writeTags, writeTime } from './access-log-fields.ts';
import { escaped, type Escapes, type LogLine } from './access-log-line.ts';
import { type Piece, pieceOf, writePeer, writeProtocol } from './access-log-variables.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** Formats come from specs, so there are few. At this limit the cache is cleared and refilled on use. */
const maxFormats = 1024;
const compiled = new Map<string, Piece>();

/** Writes one line, without the line break. An empty `format` selects the default. */
export function writeText(line: LogLine, record: RequestRecord, format: string): void {
  if (format === '') return writeDefault(line, record);
  let write = compiled.get(format);
  if (write === undefined) {
    if (compiled.size >= maxFormats) compiled.clear();
    write = compileLine(format);
    compiled.set(format, write);
  }
  write(line, record);
}

const texts = {
  start: fixed('['),
  space: fixed(' '),
  get: fixed(' GET '),
  http1: fixed(' HTTP/1.1 '),
  nextGroup: fixed('] ['),
  bytesIn: fixed(' rx:'),
  bytesOut: fixed('B tx:'),
  host: fixed('B] ['),
  userAgent: fixed(' "'),
  tags: fixed('"] ['),
  end: fixed(']'),
};

/** Hand-written, because a template makes an indirect call for each variable. A test compares it with its template. */
function writeDefault(line: LogLine, record: RequestRecord): void {
  line.begin('text');
  line.fixed(texts.start);
  writeTime(line, record.time);
  line.fixed(texts.nextGroup);
  writePeer(line, record.peer);
  line.fixed(texts.space);
  line.value(record.realIp);
  writeRequestLine(line, record);
  line.number(record.status);
  line.fixed(texts.nextGroup);
  writeSpan(line, record.durationMs);
  line.fixed(texts.bytesIn);
  line.number(record.bytesIn);
  line.fixed(texts.bytesOut);
  line.number(record.bytesOut);
  line.fixed(texts.host);
  line.short(record.authority);
  line.fixed(texts.userAgent);
  line.short(userAgent(record));
  line.fixed(texts.tags);
  writeTags(line, record);
  line.fixed(texts.end);
}

/** With a space on each side. */
function writeRequestLine(line: LogLine, { method, target, version }: RequestRecord): void {
  if (method === 'GET') {
    line.fixed(texts.get);
  } else {
    line.fixed(texts.space);
    line.short(method);
    line.fixed(texts.space);
  }
  line.short(maskCredentialParameters(target));
  if (version === '1.1') return line.fixed(texts.http1);
  line.fixed(texts.space);
  writeProtocol(line, version);
  line.fixed(texts.space);
}

/** A format that is written as a JSON object gets JSON's escapes, so that its lines can be parsed. */
function compileLine(format: string): Piece {
  const escapes = isJsonTemplate(format) ? 'json' : 'text';
  const write = compileTemplate(format, (text) => oneLine(text, escapes));
  return (line, record) => {
    line.begin(escapes);
    write(line, record);
  };
}

/** `literal` escapes the text between the variables. */
export function compileTemplate(template: string, literal: (text: string) => string): Piece {
  const { variables, rest } = parseTemplate(template);
  const parts = variables.map((variable) => ({ before: fixed(literal(variable.before)), write: pieceOf(variable) }));
  const end = fixed(literal(rest));
  return (line, record) => {
    for (const { before, write } of parts) {
      line.fixed(before);
      if (line.length < accessLogLimits.line) write(line, record);
    }
    line.fixed(end);
  };
}

/** A format may span lines, but the log has one line per request. Of control characters, only tabs are kept. */
function oneLine(text: string, escapes: Escapes): string {
  return text
    .replace(/[\r\n]+/g, ' ')
    .replace(/(?!\t)[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, (control) => escaped(control, escapes));
}
