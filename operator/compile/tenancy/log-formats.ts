// All tenants share one log, and a template decides the whole line. So with `tenancy: strict` each line in a tenant's format
// ends with one more field, its namespace. No other tenant can write that ending, and the gateway's own lines never have it.
// The tenant's fields stay where they are, unless the line would look like one of the gateway's.
//
// The field is part of the template that proxies get, so proxies of any version write it.

import { type AccessLogContent, isJsonTemplate, parseTemplate } from '#proxy/common/contract/units/access-log.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '../engine/graph.ts';
import { tenancyInput } from './options.ts';

/** '' selects the proxy's own format and is left unchanged. */
export function tenantsFormat(read: Reader, { namespace }: Origin, format: string): string {
  return format !== '' && read.get(tenancyInput, '') === 'strict' ? signed(format.trimEnd(), namespace) : format;
}

/** Like tenantsFormat(), for the settings of a path. */
export function withTenantsFormat<T extends { readonly accessLog?: AccessLogContent | undefined }>(
  read: Reader,
  origin: Origin,
  path: T,
): T {
  const { accessLog } = path;
  if (accessLog?.format === undefined) return path;
  return { ...path, accessLog: { ...accessLog, format: tenantsFormat(read, origin, accessLog.format) } };
}

function signed(template: string, namespace: string): string {
  const names = memberNames(template);
  if (names === null) {
    const field = `easegress.namespace=${namespace}`;
    return hasOwnStart(template) ? `${template} ${field}` : `${field} ${template} ${field}`;
  }
  const member = `"easegress.namespace":"${namespace}"`;
  return hasOwnNames(names) ? `${template.slice(0, -1)},${member}}` : `{"easegress.line":${template},${member}}`;
}

/** Stands for a variable, both inside and outside of a JSON string. */
const anyValue = '90817263';

/** Null unless the template is one JSON object. Values cannot add members, because their quotes are escaped. */
function memberNames(template: string): string[] | null {
  if (!isJsonTemplate(template)) return null;
  const { variables, rest } = parseTemplate(template);
  const line = variables.map(({ before }) => before + anyValue).join('') + rest;
  try {
    // Parse the line as the proxy writes it. JSON that starts with a brace can only be an object.
    return Object.keys(JSON.parse(line.replace(/[\r\n]+/g, ' ')) as object);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** The gateway's access log has `easegress.*`, and its process log `level` and `msg`. */
function hasOwnNames(names: readonly string[]): boolean {
  if (names.includes('level') && names.includes('msg')) return false;
  return names.every((name) => !name.startsWith('easegress.') && /^[ -~]*$/.test(name) && !name.includes(anyValue));
}

/** Variables that are never empty and whose format a request cannot control. */
const fixedForm = /^(?:Time|TimeCommon|RemoteAddr|RealIP|Method|Scheme|Host|URI|Path|Proto|StatusCode|Owner)$/;

/** The gateway's lines start with `{`, `[TIME] [` or `07:48:00`. */
function hasOwnStart(template: string): boolean {
  if (/^\[[^\]]*\] \[/.test(template) || template.includes('easegress.namespace')) return false;
  if (/^[["]?[a-z]/i.test(template)) return true;
  const [first, second] = parseTemplate(template).variables;
  if (first === undefined || !/^[["]?$/.test(first.before) || !fixedForm.test(first.name)) return false;
  // A client can send `07` as its method. Only a space after it keeps the line from starting like the time `07:48:00`.
  return first.name !== 'Method' || second?.before.startsWith(' ') === true;
}
