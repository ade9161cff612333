// All tenants share the access log, and a format decides the whole line. So with `tenancy: strict` a tenant's format starts
// with its namespace, and cannot imitate the lines of others or those of the process log.

import { type AccessLogContent, markedTemplate } from '#proxy/contract/access-log.ts';
import type { Origin } from '#proxy/contract/units.ts';
import type { Reader } from '../graph.ts';
import { tenancyInput } from './options.ts';

/** '' stays the format of the proxy. */
export function tenantsFormat(read: Reader, { namespace }: Origin, format: string): string {
  return format !== '' && read.get(tenancyInput, '') === 'strict' ? markedTemplate(namespace, format) : format;
}

/** The same for the settings of a path. */
export function withTenantsFormat<T extends { readonly accessLog?: AccessLogContent | undefined }>(
  read: Reader,
  origin: Origin,
  path: T,
): T {
  const { accessLog } = path;
  if (accessLog?.format === undefined) return path;
  return { ...path, accessLog: { ...accessLog, format: tenantsFormat(read, origin, accessLog.format) } };
}
