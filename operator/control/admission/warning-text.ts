// Formats findings as lines for `kubectl` to print. The API server truncates warnings after 256 characters, which would
// cut off the remedy at the end.

import { visible } from '#proxy/common/primitives/text/control-characters.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';

const maxWarningLength = 256;
const maxRemedyLength = 200;

/** An annotation that begins with `impliedPrefix` is only named by the rest. */
export function warningOf({ code, path, message }: Diagnostic, impliedPrefix?: string): string {
  // No path is needed if the message starts with the annotation's name.
  const [, annotation] = /^metadata\.annotations\["(.+)"\]$/.exec(path) ?? [];
  const namesField = path === '' || (annotation !== undefined && message.startsWith(annotation));
  const isImplied = impliedPrefix !== undefined && annotation?.startsWith(impliedPrefix) === true;
  const field = isImplied ? annotation.slice(impliedPrefix.length) : path;
  return visible(`${namesField ? '' : `${field}: `}${message} [${code}]`);
}

/** Shortens a long text before its remedy, never in the middle of a character. */
export function fitted(text: string): string {
  if (text.length <= maxWarningLength) return text;
  const at = text.lastIndexOf('; ');
  const remedy = at < 0 || text.length - at > maxRemedyLength ? '' : text.slice(at);
  const rest = text.slice(0, maxWarningLength - 1 - remedy.length);
  return `${rest.replace(/[\uD800-\uDBFF]$/, '')}…${remedy}`;
}

/** The API server truncates long warnings once they total 4,096 characters. */
const maxWarnings = 16;

export function boundedWarnings(warnings: readonly string[]): string[] {
  const shown = warnings.slice(0, maxWarnings).map(fitted);
  return warnings.length > shown.length ? [...shown, `and ${warnings.length - shown.length} more warnings`] : shown;
}
