// Writes log lines about one revision. Environment values that come from Secrets are redacted, including in errors that
// are reported in status.

import type { FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import type { Log, LogFields, LogLevel } from '#proxy/common/process/log.ts';
import type { Located } from './worker/messages.ts';

/** Shorter values, such as a port or `true`, would match unrelated text. */
const shortestSecret = 6;

export class FunctionLog {
  /** Lines that workers have dropped because there were too many. */
  dropped = 0;
  private readonly log: Log;
  private readonly about: LogFields;
  private readonly secrets: readonly string[];

  constructor(log: Log, { namespace, name, revision, env, secretEnv = [] }: FunctionContent) {
    this.log = log;
    this.about = { function: `${namespace}/${name}`, revision };
    const values = secretEnv.map((key) => env[key]?.trim() ?? '').filter(({ length }) => length >= shortestSecret);
    // The console escapes line breaks in strings inside objects.
    const forms = values.flatMap((value) => [value, ...value.split('\n').filter(({ length }) => length >= 20)]);
    this.secrets = forms.toSorted((a, b) => b.length - a.length);
  }

  write(level: LogLevel, fields: LogFields, message: string): void {
    this.log[level]({ ...this.about, ...fields }, message);
  }

  located(level: LogLevel, { text, line }: Located, message: string, requestId = ''): void {
    const fields = { ...(line > 0 ? { line } : {}), ...(requestId === '' ? {} : { requestId }) };
    this.write(level, { ...fields, text: this.hide(text) }, message);
  }

  /** Formats a single line for a status condition. */
  describe({ text, line, column }: Located): string {
    const place = line === 0 ? '' : `line ${line}${column === 0 ? '' : `, column ${column}`}: `;
    return `${place}${this.hide(text)}`;
  }

  private hide(text: string): string {
    return this.secrets.reduce((shown, secret) => shown.replaceAll(secret, redactedText), text);
  }
}
