// The access log settings that an object can have, and the template syntax. The operator validates what the proxy
// compiles. Destinations are proxy settings only: no object names a file or a collector for the log.

import { z } from 'zod';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';

/** A field that is absent is inherited: by a path from its owner, and by an owner from the proxy. */
export const accessLogContent = z.strictObject({
  enabled: z.boolean().optional(),
  sampleRate: z.number().min(0).max(1).optional(),
  keepStatuses: z.array(z.strictObject({ from: z.number().int(), to: z.number().int() })).optional(),
  /** Milliseconds. With 0, the duration does not matter. */
  keepSlowerThan: z.number().min(0).optional(),
  format: z.string().optional(),
  /** Name → template. They are added to the inherited ones. */
  fields: z.record(z.string(), z.string()).optional(),
});
export type AccessLogContent = z.infer<typeof accessLogContent>;
export type StatusRange = NonNullable<AccessLogContent['keepStatuses']>[number];

export const accessLogLimits = {
  template: 4096,
  fields: 32,
  fieldTemplate: 256,
  /** Once a line has this many bytes, further variables are empty. */
  line: 64 * 1024,
  /** Bytes per thread that may be buffered for standard output or the file. */
  waiting: 2 * 1024 * 1024,
  /** The same for a collector. */
  exporting: 6 * 1024 * 1024,
} as const;

export const plainVariables = [
  'Time',
  'TimeCommon',
  'RemoteAddr',
  'RealIP',
  'RequestID',
  'TraceID',
  'SpanID',
  'Method',
  'Scheme',
  'Host',
  'URI',
  'Path',
  'Query',
  'Proto',
  'UserAgent',
  'User',
  'StatusCode',
  'Duration',
  'DurationMs',
  'ReqSize',
  'RespSize',
  'ReqHeaders',
  'RespHeaders',
  'Owner',
  'Pipeline',
  'UpstreamAddr',
  'UpstreamStatus',
  'UpstreamDurationMs',
  'Attempts',
  'Error',
  'ErrorLayer',
  'Tags',
] as const;
export type PlainVariable = (typeof plainVariables)[number];

export interface TemplateVariable {
  /** The text between the previous variable and this one. */
  readonly before: string;
  readonly name: string;
  /** In lower case; '' unless the variable is `ReqHeader.NAME` or `RespHeader.NAME`. */
  readonly header: string;
}

const variablePattern = /\{\{\s*\.?(?:(ReqHeader|RespHeader)\.([\w.-]+)|(\w+))\s*\}\}/g;

export function parseTemplate(template: string): { readonly variables: TemplateVariable[]; readonly rest: string } {
  const variables: TemplateVariable[] = [];
  let from = 0;
  for (const match of template.matchAll(variablePattern)) {
    const [whole, side, header = '', name = ''] = match;
    variables.push({ before: template.slice(from, match.index), name: side ?? name, header: header.toLowerCase() });
    from = match.index + whole.length;
  }
  return { variables, rest: template.slice(from) };
}

/** Whether its lines are meant to be JSON objects. */
export function isJsonTemplate(template: string): boolean {
  return /^\s*\{\s*"/.test(template);
}

export function isPlainVariable(name: string): name is PlainVariable {
  return (plainVariables as readonly string[]).includes(name);
}

/** Describes the first part of a template that will not do what its author meant; null if there is none. */
export function templateFault(template: string): string | null {
  const { variables, rest } = parseTemplate(template);
  const unknown = variables.find(({ name, header }) => header === '' && !isPlainVariable(name));
  if (unknown !== undefined) {
    const near = nearest(unknown.name, ['ReqHeader', 'RespHeader', ...plainVariables]);
    const meant = near === null || isPlainVariable(near) ? near : `${near}.NAME`;
    const hint = meant === null ? '`easegress docs access-log` lists the variables' : `did you mean \`{{${meant}}}\`?`;
    return `there is no variable \`{{${unknown.name.slice(0, 64)}}}\`; ${hint}`;
  }
  const broken = [...variables.map(({ before }) => before), rest].find((text) => text.includes('{{'));
  if (broken === undefined) return null;
  const shown = JSON.stringify(broken.slice(broken.indexOf('{{')).slice(0, 40));
  return `${shown} is not a variable; write \`{{Method}}\` or \`{{ReqHeader.NAME}}\``;
}

export const statusRangeForm = 'a status such as `429`, a class such as `5xx`, or a range such as `400-404`';

/** Returns null if the text is not a valid range. */
export function parseStatusRange(text: string): StatusRange | null {
  const [, first, last = first] = /^([1-5](?:\d\d|xx))(?:-([1-5](?:\d\d|xx)))?$/.exec(text.trim().toLowerCase()) ?? [];
  if (first === undefined || last === undefined) return null;
  const range = { from: Number(first.replace('xx', '00')), to: Number(last.replace('xx', '99')) };
  return range.from <= range.to ? range : null;
}

/** For flags and annotations: `5xx,429`, or `none`. */
export function parseStatusRanges(text: string): StatusRange[] | null {
  if (text.trim().toLowerCase() === 'none') return [];
  const ranges = text.split(/[\s,]+/).flatMap((item) => (item === '' ? [] : [parseStatusRange(item)]));
  return ranges.length <= 32 && ranges.every((range) => range !== null) ? ranges : null;
}

export const sampleRateForm = 'a number from 0 to 1, such as `0.01` for 1 %';

export function parseSampleRate(text: string): number | null {
  const rate = text.trim() === '' ? Number.NaN : Number(text);
  return rate >= 0 && rate <= 1 ? rate : null;
}

export const fieldNameForm = 'a name of up to 64 letters, digits, `_`, `-` and `.` that starts with a letter';

export function isFieldName(name: string): boolean {
  return /^[A-Za-z][\w.-]{0,63}$/.test(name);
}

export const fieldListForm = `up to ${accessLogLimits.fields} pairs such as \`tenant={{ReqHeader.X-Tenant}}\`, separated by commas`;

/** For flags and annotations. A comma or line break only separates pairs if a name and `=` follow it. */
export function parseFieldList(text: string): Record<string, string> | null {
  const pairs = text.trim() === '' ? [] : text.trim().split(/[,\n](?= *[\w.-]+=)/);
  if (pairs.length > accessLogLimits.fields) return null;
  const fields: Record<string, string> = {};
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    const name = pair.slice(0, Math.max(0, at)).trim();
    const template = pair.slice(at + 1).trim();
    if (!isFieldName(name) || template.length > accessLogLimits.fieldTemplate) return null;
    fields[name] = template.replace(/,$/, '');
  }
  return fields;
}
