// Fields that users add to JSON lines. Fields from objects get a prefix, so that a tenant cannot overwrite a field of
// the gateway or of the downstream log pipeline.

import { type AccessLogContent, accessLogLimits } from '#proxy/common/contract/units/access-log.ts';
import { fixed } from '#proxy/common/process/metrics/text-bytes.ts';
import { escaped, type LogLine } from './access-log-line.ts';
import { compileTemplate } from './access-log-text.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

/** Adds `,"name":"value"` for each field whose value is not empty. */
export type ExtraFields = (line: LogLine, record: RequestRecord) => void;

const quote = fixed('"');

/** Compiles the templates of the access log's extra fields. Null if there are no fields. */
export function compileFields(fields: Readonly<Record<string, string>>, prefix: string): ExtraFields | null {
  const compiled = Object.entries(fields).map(([name, template]) => ({
    start: fixed(`,"${escaped(prefix + name, 'json')}":"`),
    write: compileTemplate(template, (text) => escaped(text, 'json')),
  }));
  if (compiled.length === 0) return null;
  return (line, record) => {
    for (const { start, write } of compiled) {
      const { length } = line;
      if (length >= accessLogLimits.line) return;
      line.fixed(start);
      write(line, record);
      if (line.length === length + start.length) line.length = length;
      else line.fixed(quote);
    }
  };
}

interface Compiled {
  /** The owner's fields that were merged in. A path outlives a change of its owner. */
  readonly inherited: AccessLogContent['fields'];
  readonly fields: ExtraFields | null;
}

const compiledFields = new WeakMap<object, Compiled>();

export function writeRouteFields(line: LogLine, record: RequestRecord): void {
  const inherited = record.ownerLog?.fields;
  const own = record.pathLog?.fields ?? inherited;
  if (own === undefined) return;
  let known = compiledFields.get(own);
  if (known === undefined || known.inherited !== inherited) {
    known = { inherited, fields: compileFields({ ...inherited, ...own }, 'easegress.field.') };
    compiledFields.set(own, known);
  }
  known.fields?.(line, record);
}
