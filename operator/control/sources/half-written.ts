// Detects a file that may still be partly written. Programs write files in steps: they truncate a file and fill it
// later, start with a comment, or append the output of a second command. In between, the file is readable but
// incomplete.

import type { RawObject } from '#operator/resources/object.ts';

/** The contents of one version of a file. */
export interface Statement {
  readonly objects: ReadonlyMap<string, RawObject>;
  /** Keys of objects that are missing from this version but were in an earlier one. */
  readonly missing: ReadonlySet<string>;
  /** The last object of the text, the only one that may be cut off. */
  readonly last: string | null;
  /** The text ends with a line break. */
  readonly ended: boolean;
  /** A shorter version was seen but is not accepted yet. */
  readonly waits: boolean;
}

/** `after`: null = the file is gone. */
export function takesAway(before: Statement, after: Statement | null): boolean {
  if (after === null) return before.objects.size > 0;
  for (const key of before.objects.keys()) if (!after.objects.has(key)) return true;
  for (const key of after.missing) if (before.waits || !before.missing.has(key)) return true;
  if (before.ended && !after.ended) return true;
  const [was, is] = [before, after].map(({ objects }) => objects.get(after.last ?? ''));
  return was !== undefined && is !== undefined && (lacks(was.spec, is.spec) || lacks(was.labels, is.labels));
}

/** Whether `after` has less than `before` somewhere: a member, an entry, or the end of a value. */
function lacks(before: unknown, after: unknown): boolean {
  if (before === after || before === null) return false;
  if (after === null) return true;
  if (typeof before !== 'object' || typeof after !== 'object') {
    const [was, is] = [before, after].map((value) => JSON.stringify(value).replaceAll('"', ''));
    return is !== was && was?.startsWith(is ?? '') === true;
  }
  return Object.entries(before).some(
    ([name, member]) => !Object.hasOwn(after, name) || lacks(member, (after as Record<string, unknown>)[name]),
  );
}
