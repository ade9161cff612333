// Limits for the number of regular expressions in an object and their total size after expanding repetitions. Compiling one
// takes a fraction of a millisecond, and memory in each thread of all proxies, so an object with very many would delay all
// other changes. An object that exceeds a limit is refused before any expression is compiled.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { writtenOut } from '#proxy/common/primitives/text/regexp.ts';
import type { Finding, Reading } from './finding.ts';

export const regexpBounds = { count: 1000, size: 50_000 };

/** Names of fields with a regular expression, in all kinds. */
const fields: ReadonlySet<string> = new Set(['pathRegexp', 'hostRegexp', 'regexp', 'regex']);

/** A finding for regular expressions that exceed a limit. Null if the object is within the limits. */
export function regexpFault(spec: unknown): Finding | null {
  const sum = { count: 0, size: 0 };
  add(spec, sum);
  const { count, size } = regexpBounds;
  if (sum.count <= count && sum.size <= size) return null;
  const found =
    sum.count > count
      ? `more than ${count} regular expressions`
      : `regular expressions with more than ${size} characters in total`;
  const message = `the object has ${found}, after expanding repetitions; use exact texts and prefixes, or split the object into several`;
  return { code: 'InvalidField', path: ['spec'], message };
}

/** Stops as soon as a limit is exceeded. */
function add(value: unknown, sum: { count: number; size: number }): void {
  if (sum.count > regexpBounds.count || sum.size > regexpBounds.size) return;
  if (Array.isArray(value)) for (const item of value) add(item, sum);
  if (!isMapping(value)) return;
  for (const [name, member] of Object.entries(value)) {
    const expression = fields.has(name) || (name === 'value' && value['isRegexp'] === true);
    if (!expression || typeof member !== 'string') add(member, sum);
    else if (member !== '') {
      sum.count++;
      sum.size += writtenOut(member);
    }
  }
}

/** Skips `read` if the regular expressions in `spec` exceed their bounds. */
export function readBounded<T>(spec: unknown, read: () => Reading<T>): Reading<T> {
  const fault = regexpFault(spec);
  return fault === null ? read() : { value: null, findings: [fault] };
}
