// Writes log lines about one revision. Environment values that come from Secrets are redacted, including in errors that
// are reported in status.

import type { Bundle, SourcePlace } from '#proxy/common/contract/bundled-code.ts';
import type { FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import type { Log, LogFields, LogLevel } from '#proxy/common/process/log.ts';
import type { LocatedMessage } from './worker/messages.ts';

/** Shorter values, such as a port or `true`, would match unrelated text. */
const shortestSecret = 6;

export class FunctionLog {
  /** Lines that workers have dropped because there were too many. */
  dropped = 0;
  private readonly log: Log;
  private readonly about: LogFields;
  private readonly secrets: readonly string[];
  private readonly inBundle: Bundle['placeOf'];
  private readonly packageAt: Bundle['packageAt'];

  constructor(log: Log, { namespace, name, revision, env, secretEnv = [] }: FunctionContent, bundle?: Bundle) {
    this.inBundle = bundle?.placeOf;
    this.packageAt = bundle?.packageAt;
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

  located(level: LogLevel, located: LocatedMessage, message: string, requestId = ''): void {
    const owner = level === 'error' ? this.packageAt?.(located.line) : undefined;
    const fields = {
      ...this.placeOf(located),
      ...(owner !== undefined && { package: owner }),
      ...(requestId === '' ? {} : { requestId }),
    };
    this.write(level, { ...fields, text: this.hide(this.withSourceFrames(located.text)) }, message);
  }

  /** Formats a single line for a status condition. */
  describe(located: LocatedMessage): string {
    const { column } = located;
    const owner = this.packageAt?.(located.line);
    const text = owner === undefined ? located.text : `in the package ${owner}: ${located.text}`;
    const { file, line = 0 } = this.placeOf(located);
    if (file !== undefined) return `${file}:${line}: ${this.hide(text)}`;
    const place = line === 0 ? '' : `line ${line}${column === 0 ? '' : `, column ${column}`}: `;
    return `${place}${this.hide(text)}`;
  }

  private placeOf({ line, column, callers = [] }: LocatedMessage): Partial<SourcePlace> {
    if (line === 0) return {};
    return this.inBundle === undefined ? { line } : (this.inBundle([[line, column], ...callers]) ?? {});
  }

  /** Frameworks catch errors and print their stacks. */
  private withSourceFrames(text: string): string {
    if (this.inBundle === undefined) return text;
    return text.replaceAll(/\bfunction:[^\s:]+:(\d+):(\d+)/g, (frame, line: string, column: string) => {
      const place = this.inBundle?.([[Number(line), Number(column)]]) ?? null;
      return place === null ? frame : `${place.file}:${place.line}`;
    });
  }

  private hide(text: string): string {
    return this.secrets.reduce((shown, secret) => shown.replaceAll(secret, redactedText), text);
  }
}
