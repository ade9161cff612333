// Access-log lines in Easegress's format: a text with {{Variables}}, compiled once per format. Pure: the line goes
// back to the caller, who batches and writes it.

import { accessLogLimits, parseTemplate } from '#proxy/contract/access-log.ts';
import { escapeJson, escapeText } from './access-log-escape.ts';
import { formatSpan, formatTags, formatTime, short, userAgent } from './access-log-fields.ts';
import { type Escape, hostPort, type Piece, pieceOf, protocolOf } from './access-log-variables.ts';
import type { RequestRecord } from './record.ts';

export type Template = (record: RequestRecord) => string;

/** Formats come from specs, so there are few. At this limit the cache is cleared and refilled on use. */
const maxFormats = 1024;
const compiled = new Map<string, Template>();

/** One line without its end. `` as format means the default one. */
export function formatText(record: RequestRecord, format: string): string {
  if (format === '') return defaultLine(record);
  let template = compiled.get(format);
  if (template === undefined) {
    if (compiled.size >= maxFormats) compiled.clear();
    template = compileLine(format);
    compiled.set(format, template);
  }
  return template(record);
}

/** Written out, because a template makes an indirect call for each variable. A test compares it with its template. */
function defaultLine(record: RequestRecord): string {
  const { peer, method, version } = record;
  return (
    `[${formatTime(record.time)}] [${hostPort(peer.address, peer.port)} ${escapeText(record.realIp)}` +
    (method === 'GET' ? ' GET ' : ` ${escapeText(short(method))} `) +
    escapeText(short(record.target)) +
    (version === '1.1' ? ' HTTP/1.1 ' : ` ${protocolOf(version)} `) +
    `${record.status}] [${formatSpan(record.durationMs)} rx:${record.bytesIn}B tx:${record.bytesOut}B] [` +
    `${escapeText(short(record.authority))} "${escapeText(userAgent(record))}"] [${formatTags(record)}]`
  );
}

/** A format that is written as a JSON object gets JSON's escapes, so that its lines can be parsed. */
function compileLine(format: string): Template {
  const escape = /^\s*\{\s*"/.test(format) ? escapeJson : escapeText;
  return compileTemplate(format, escape, (text) => oneLine(text, escape));
}

/** `escape` is for the values of variables, and `literal` for the text between them. */
export function compileTemplate(template: string, escape: Escape, literal: Escape): Template {
  const { variables, rest } = parseTemplate(template);
  const texts = variables.map(({ before }) => literal(before));
  const pieces = variables.map(pieceOf);
  const end = literal(rest);
  const most = accessLogLimits.line;
  return (record) => {
    let line = '';
    for (let i = 0; i < pieces.length; i++) {
      line += (texts[i] as string) + (line.length < most ? (pieces[i] as Piece)(record, escape) : '');
    }
    return line + end;
  };
}

/** A format may be written over several lines; the log has one per request. Tabs are the only controls that stay. */
function oneLine(text: string, escape: Escape): string {
  return text.replace(/[\r\n]+/g, ' ').replace(/(?!\t)[\p{Cc}\p{Zl}\p{Zp}]/gu, (control) => escape(control));
}
