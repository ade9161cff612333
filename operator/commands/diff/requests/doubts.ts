// Sample requests cannot prove how regular expressions overlap. This finds the overlaps that involve a changed route,
// so that `diff` can report them as undecided.

import type { Matcher } from './classes.ts';
import { expressionOf } from './expression.ts';

export interface Fingerprinted {
  /** Equal for entries that match the same requests and treat them alike. */
  readonly fingerprint: string;
}

/** The entries that only one list has, or that have changed places. */
export function changedAmong<T extends Fingerprinted>(before: readonly T[], after: readonly T[]): T[] {
  const kept = (list: readonly T[], other: readonly T[]): T[] => {
    const known = new Set(other.map(({ fingerprint }) => fingerprint));
    return list.filter(({ fingerprint }) => known.has(fingerprint));
  };
  const now = kept(after, before);
  const same = new Set(
    kept(before, after).flatMap((one, at) => (one.fingerprint === now[at]?.fingerprint ? [one, now[at]] : [])),
  );
  return [...before, ...after].filter((one) => !same.has(one));
}

export function usesExpression({ kind, path }: Matcher): boolean {
  return kind === 'regexp' || [...path.headers, ...path.queries].some(({ regexp }) => regexp !== '');
}

/** Describes the possible overlaps, at most one for each changed matcher. */
export function pathDoubts(changed: readonly Matcher[], all: readonly Matcher[]): string[] {
  const expressions = all.filter(usesExpression);
  return changed.flatMap((one) => {
    if (
      one.kind === 'regexp' &&
      !expressionOf(one.text).examples.some((text) => one.start === '' || text.startsWith('/'))
    )
      return [`no example of ${one.text} was found`];
    for (const other of usesExpression(one) ? all : expressions) {
      const doubt = one.start.startsWith(other.start) || other.start.startsWith(one.start) ? doubtOf(one, other) : '';
      if (doubt !== '') return [doubt];
    }
    return [];
  });
}

function doubtOf(a: Matcher, b: Matcher): string {
  if (mayOverlap(a, b) || mayOverlap(b, a)) return `the paths ${[a.text, b.text].toSorted().join(' and ')} may overlap`;
  const [ofA = [], ofB = []] = [a, b].map(({ path }) =>
    [...path.headers, ...path.queries].filter(({ regexp }) => regexp !== ''),
  );
  const rival = ofA.find((one) =>
    ofB.some(({ key, regexp }) => key.toLowerCase() === one.key.toLowerCase() && regexp !== one.regexp),
  );
  return rival === undefined ? '' : `the expressions for ${rival.key} at ${a.text} may overlap`;
}

/**
 * Whether the expression may overlap `other` in a way that probes miss. Probes fully cover an exact path, and a prefix
 * that is shorter than the expression's own.
 */
function mayOverlap(expression: Matcher, other: Matcher): boolean {
  if (!isOpenExpression(expression) || other.kind === 'exact') return false;
  return isOpenExpression(other) ? other.text !== expression.text : other.start.length + 1 >= expression.start.length;
}

/** Whether the matcher is a real regular expression, and not just a prefix that the nginx class writes as one. */
export function isOpenExpression({ kind, text }: Matcher): boolean {
  return kind === 'regexp' && !/^(?:\(\?i\))?\^[\w/-]*$/.test(text);
}
