// Fields that users add to JSON lines. Those of objects have a prefix, so that a tenant cannot replace a field of the
// gateway or of the log pipeline behind it.

import { type AccessLogContent, accessLogLimits } from '#proxy/contract/access-log.ts';
import { escapeJson, quoteJson } from './access-log-escape.ts';
import { compileTemplate } from './access-log-text.ts';
import type { RequestRecord } from './record.ts';

/** Returns `,"name":"value"` for each field whose value is not empty. */
export type ExtraFields = (record: RequestRecord) => string;

/** Null if there are no fields. */
export function compileFields(fields: Readonly<Record<string, string>>, prefix: string): ExtraFields | null {
  const compiled = Object.entries(fields).map(([name, template]) => ({
    start: `,${quoteJson(prefix + name)}:"`,
    render: compileTemplate(template, escapeJson, escapeJson),
  }));
  if (compiled.length === 0) return null;
  return (record) => {
    let line = '';
    for (const { start, render } of compiled) {
      const value = line.length < accessLogLimits.line ? render(record) : '';
      if (value !== '') line += `${start}${value}"`;
    }
    return line;
  };
}

interface Compiled {
  /** The owner's fields that were merged in. A path outlives a change of its owner. */
  readonly inherited: AccessLogContent['fields'];
  readonly fields: ExtraFields | null;
}

const compiledFields = new WeakMap<object, Compiled>();

/** The fields of the request's owner and path. */
export function routeFields(record: RequestRecord): string {
  const inherited = record.ownerLog?.fields;
  const own = record.pathLog?.fields ?? inherited;
  if (own === undefined) return '';
  let known = compiledFields.get(own);
  if (known === undefined || known.inherited !== inherited) {
    known = { inherited, fields: compileFields({ ...inherited, ...own }, 'easegress.field.') };
    compiledFields.set(own, known);
  }
  return known.fields?.(record) ?? '';
}
