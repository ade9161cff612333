// Logs at most one line a minute about a server that a filter depends on, however many requests hit the same failure.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';

export type Warn = (fields: Readonly<Record<string, unknown>>, message: string) => void;

export class RareWarning {
  private readonly warn: Warn | undefined;
  private readonly fields: Readonly<Record<string, unknown>>;
  private readonly logThrottle = new Throttle();

  /** `fields` identify the filter and what it depends on. */
  constructor(fields: Readonly<Record<string, unknown>>, warn: Warn | undefined) {
    this.fields = fields;
    this.warn = warn;
  }

  report(message: string, error: unknown, now: number): void {
    if (!this.logThrottle.allows(now)) return;
    const reason = withoutSecrets(messageOf(error));
    this.warn?.({ ...this.fields, reason }, message);
  }
}
