// A restricted path that is invalid, or has a pattern where plain text is compared, matches none of its requests. If a path
// without that restriction would get them, the literal start of the restricted path is closed. This file decides that for
// Ingresses, routes of the Gateway API and HTTPServers, which each supply their paths and their order.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Reader } from '../engine/graph.ts';
import type { Place } from '../engine/inputs.ts';
import { isGuard } from '../pipelines/flow-walk.ts';
import { mayOverlap, type PathText } from './path-texts.ts';
import { filtersOf } from './route-checks.ts';

export interface RankedPath {
  readonly texts: readonly PathText[];
  /** Of the paths that match a request, the one with the highest rank gets it. */
  readonly rank: number;
  /** One text for each condition beside the path, such as a method. Equal conditions have equal texts. */
  readonly conditions: readonly string[];
  /** One text for each check that keeps somebody out. Equal checks have equal texts. */
  readonly restrictions: () => readonly string[];
}

export interface ServedPath extends RankedPath {
  /** For messages. */
  readonly title: string;
}

/** The restriction of a path that lets no request reach a backend. */
export const admitsNobody = 'closed';

/** Bounds the comparisons of paths for one object. */
export interface Budget {
  left: number;
}

/** Enough for a thousand restricted patterns among two thousand paths. Further patterns are closed unchecked. */
export function newBudget(): Budget {
  return { left: 2_000_000 };
}

export type Bypass = Pick<ServedPath, 'title' | 'rank'>;

/**
 * The path with the highest rank that would serve requests of `lost` without one of its restrictions. A path that
 * outranks `lost` does not count, because it would also win if `lost` worked.
 */
export function bypassOf(lost: RankedPath, served: () => readonly ServedPath[], budget: Budget): Bypass | undefined {
  const restrictions = lost.restrictions();
  if (restrictions.length === 0) return undefined;
  if (budget.left < 0) return { title: 'one of too many paths to compare', rank: lost.rank };
  const all = served();
  budget.left -= all.length;
  const bypasses = lost.texts.flatMap((text) => {
    const overlapping = all.filter(({ texts }) => texts.some((other) => mayOverlap(text, other)));
    const floor = overlapping
      .filter((path) => path.conditions.every((one) => lost.conditions.includes(one)))
      .reduce(
        (max, path) => (path.texts.some((wide) => covers(wide, text)) ? Math.max(max, path.rank) : max),
        -Infinity,
      );
    return overlapping.filter(({ rank }) => rank >= floor && rank <= lost.rank);
  });
  return bypasses
    .toSorted((a, b) => b.rank - a.rank)
    .find((path) => {
      const own = new Set(path.restrictions());
      return !own.has(admitsNobody) && !own.isSupersetOf(new Set(restrictions));
    });
}

/** The usual expressions for a prefix of whole segments: `^/a(/.*)?$` and `^/a(/|$)(.*)`. */
const segmentExpression = /^\^([\w/-]+)\((?:\?:)?(?:\/\.\*\)\?|(?:\/\|\$|\$\|\/)\)(?:\.\*|\(\.\*\)|$))\$?$/;

function covers(wide: PathText, { kind, start }: PathText): boolean {
  if (wide.kind === 'prefix') return start.startsWith(wide.start);
  if (wide.kind === 'exact') return kind === 'exact' && wide.start === start;
  const [, prefix] = segmentExpression.exec(wide.source) ?? [];
  return prefix !== undefined && (start.startsWith(`${prefix}/`) || (kind === 'exact' && start === prefix));
}

/** The expression for the closed path. */
export function expressionFor(texts: readonly PathText[]): string {
  return texts.map(({ kind, start }) => `^${quoteRegexp(start)}${kind === 'exact' ? '$' : ''}`).join('|');
}

export function lostRestriction({ object, path }: Place, { texts }: RankedPath, bypass: Bypass): Diagnostic {
  const starts = texts.map(({ start }) => start);
  const start = starts
    .filter((one) => !starts.includes(one.slice(0, -1)))
    .slice(0, 4)
    .map((one) => JSON.stringify(one.slice(0, 80)))
    .join(', ');
  const message = `this restricted path cannot be served as written, and ${bypass.title} may serve its requests without the restriction, so requests for ${start} and below are refused; correct it, as the other finding about it says`;
  return diagnostic('RestrictedPathClosed', object, path, message);
}

/** The restrictions of the Pipelines and Filters among these objects. One that is missing or invalid may have any. */
export function restrictionsIn(
  read: Reader,
  namespace: string,
  references: readonly { readonly kind: string; readonly name: string }[],
): string[] {
  return references.flatMap(({ kind, name }) => {
    if (kind !== 'Pipeline' && kind !== 'Filter') return [];
    const filters = filtersOf(read, { kind, namespace, name });
    if (filters.length === 0) return [keyOf({ kind, namespace, name })];
    return filters.flatMap(({ kind: filterKind, spec }) => {
      const schema = filterSchemas.get(filterKind);
      if (schema === undefined || schema.admitsEverybody === true || !isGuard({ schema, spec })) return [];
      return (schema.refusals?.(spec) ?? [spec]).map((part) => JSON.stringify([namespace, filterKind, part]));
    });
  });
}
