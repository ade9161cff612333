// Logs status writes that the API server refuses or that another writer undoes. Thousands of objects may be affected at
// once, so there is only one line a minute for each kind and response. The line names one object, and counts the others
// since the last line.

import { ApiError } from '#operator/kubernetes/client/client.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { KeyedThrottle } from '#proxy/common/primitives/throttle.ts';

export class RefusalLog {
  private readonly log: Log;
  private readonly now: () => number;
  private readonly topics = new KeyedThrottle();

  /** `now`: monotonic milliseconds. */
  constructor(log: Log, now: () => number) {
    this.log = log;
    this.now = now;
  }

  refused(key: string, error: unknown): void {
    const status = error instanceof ApiError ? error.status : 0;
    const kind = key.slice(0, key.indexOf('/'));
    const logFields = { object: key, ...(status === 0 ? {} : { status }), err: error };
    const missing = 'the API server has no status for this kind; install the CRDs of this version';
    this.warnThrottled(
      `${kind} ${status}`,
      status === 404 ? missing : 'the API server rejected a status update',
      logFields,
    );
  }

  contested(key: string, className: string): void {
    const message =
      'another writer keeps overwriting the status; if a second installation has this className, change it in one of them';
    this.warnThrottled('contested', message, { object: key, className });
  }

  /** Reports that an Event of that namespace was dropped because thousands are queued. */
  lost(namespace: string): void {
    this.warnThrottled('Event', 'too many Events to write; some are dropped', { namespace });
  }

  private warnThrottled(topic: string, message: string, fields: Readonly<Record<string, unknown>>): void {
    const suppressed = this.topics.refusals(topic) ?? 0;
    if (!this.topics.allows(topic, this.now())) return;
    this.log.warn({ ...fields, ...(suppressed === 0 ? {} : { untold: suppressed }) }, message);
  }
}
