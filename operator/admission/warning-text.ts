// Findings as lines that `kubectl` prints. The API server cuts what is longer than 256 characters, at the end, where the
// remedy stands.

import { visible } from '#proxy/primitives/control-characters.ts';
import type { Diagnostic } from '#proxy/contract/diagnostics.ts';

const longestWarning = 256;
const longestRemedy = 200;

export function warningOf({ code, path, message }: Diagnostic): string {
  // An annotation that the message begins with needs no path.
  const [, annotation] = /^metadata\.annotations\["(.+)"\]$/.exec(path) ?? [];
  const told = path === '' || (annotation !== undefined && message.startsWith(annotation));
  return visible(`${told ? '' : `${path}: `}${message} [${code}]`);
}

/** What is too long is cut before its remedy, and never in the middle of a character. */
export function fitted(text: string): string {
  if (text.length <= longestWarning) return text;
  const at = text.lastIndexOf('; ');
  const remedy = at < 0 || text.length - at > longestRemedy ? '' : text.slice(at);
  const rest = text.slice(0, longestWarning - 1 - remedy.length);
  return `${rest.replace(/[\uD800-\uDBFF]$/, '')}…${remedy}`;
}
