// Reports exceptions that cost one request, such as a TypeError in a filter. The client only gets a status, and the access
// log only gets the message, so the process log is the only place where the stack appears.

import { PathError } from '#proxy/common/primitives/paths/path-readings.ts';
import { EffortError } from '#proxy/common/primitives/text/regexp.ts';
import { reportBug } from '#proxy/common/process/contain.ts';
import type { LogFields } from '#proxy/common/process/log.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';

/** Ignores the errors that code throws on purpose to refuse a request. */
export function reportUnexpected(thrown: unknown, fields: LogFields = {}): void {
  if (thrown instanceof ProxyError || thrown instanceof EffortError || thrown instanceof PathError) return;
  reportBug({ ...fields, work: 'request' }, thrown);
}
