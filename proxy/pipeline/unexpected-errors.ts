// Logs exceptions that do not end the thread, such as a TypeError in a filter. The client only gets a status, and the
// access log only gets the message, so this log line is the only place where the stack appears.

import { rootCause } from '#proxy/common/primitives/errors.ts';
import { PathError } from '#proxy/common/primitives/paths/path-readings.ts';
import { EffortError } from '#proxy/common/primitives/text/regexp.ts';
import type { Log, LogFields } from '#proxy/common/process/log.ts';
import { framesOf, StackThrottle } from '#proxy/common/process/stacks.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';

let destination: { readonly log: WeakRef<Pick<Log, 'error'>>; readonly throttle: StackThrottle } | null = null;

/** Sets the log of this thread. The caller must keep `log` alive: a strong reference here would keep a stopped proxy in memory. */
export function logUnexpectedErrorsTo(log: Pick<Log, 'error'>): void {
  destination = { log: new WeakRef(log), throttle: new StackThrottle() };
}

/** Ignores the errors that code throws on purpose to refuse a request. */
export function reportUnexpected(thrown: unknown, fields: LogFields = {}): void {
  if (thrown instanceof ProxyError || thrown instanceof EffortError || thrown instanceof PathError) return;
  // The Custom filter wraps the errors of a user's module, and the stack of the original error is the useful one.
  const stack = framesOf(rootCause(thrown));
  if (destination?.throttle.admits(stack) !== true) return;
  const err = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown);
  destination.log
    .deref()
    ?.error({ ...fields, err: err.slice(0, 500), stack }, 'unexpected error while handling a request');
}
