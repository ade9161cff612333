// Applies lost-restrictions.ts to the paths of an HTTPServer.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { HostMatch, Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { HttpServerSpec, PathSpec, RuleSpec } from '#operator/resources/http-server/http-server.ts';
import type { Reader } from '../engine/graph.ts';
import { hostsOf } from './host-matches.ts';
import { meantPaths, missesRequests } from './literal-start.ts';
import {
  bypassOf,
  expressionFor,
  lostRestriction,
  newBudget,
  restrictionsIn,
  type ServedPath,
} from './lost-restrictions.ts';
import { type PathText, plainText, textsOf } from './path-texts.ts';
import { restrictsAddresses } from './route-warnings.ts';

/** Greater than the number of paths in a rule, and than the length of a path. */
const ranksPerRule = 2 ** 20;

/** An edit usually keeps most of a server's paths. */
const missedByPath = {
  radix: new WeakMap<PathSpec, readonly PathText[]>(),
  ordered: new WeakMap<PathSpec, readonly PathText[]>(),
};

/** Returns a function that closes a path of the server if that is necessary, and adds the error to `found`. */
export function lostPathCloser(read: Reader, server: HttpServerSpec, object: Origin, found: Diagnostic[]) {
  const isRadix = server.routerKind === 'RadixTree';
  const rankOf = (rule: RuleSpec, path: PathSpec, length: number): number =>
    (isRadix ? length : -path.index) - rule.index * ranksPerRule;
  const restrictionsOf =
    (rule: RuleSpec, { ipFilter, backend }: PathSpec) =>
    (): string[] => [
      ...[rule.ipFilter, ipFilter]
        .filter((list) => restrictsAddresses(list) && !sameValue(list, server.ipFilter))
        .map((list) => JSON.stringify(list)),
      ...(backend === '' ? [] : restrictionsIn(read, object.namespace, [{ kind: 'Pipeline', name: backend }])),
    ];
  const missed = isRadix ? missedByPath.radix : missedByPath.ordered;
  const budget = newBudget();
  const byRule = new Map<RuleSpec, ServedPath[]>();
  const pathsBeside = (own: RuleSpec): ServedPath[] =>
    server.rules
      .filter((rule) => maySharePaths(own, rule))
      .flatMap((rule) =>
        rule.paths.map((path): ServedPath => {
          const texts = textsOf(path, isRadix);
          return {
            title: `rules[${rule.index}].paths[${path.index}]`,
            texts,
            rank: rankOf(rule, path, texts[0]?.start.length ?? 0),
            conditions: [...conditionsOf(path), ...(hasAllHosts(rule, own) ? [] : ['fewer hosts'])],
            restrictions: restrictionsOf(rule, path),
          };
        }),
      );
  return (rule: RuleSpec, path: PathSpec | undefined, content: PathContent): PathContent => {
    const texts = path === undefined ? [] : missed.getOrInsertComputed(path, () => missedTexts(path, isRadix));
    const [first] = texts;
    if (path === undefined || first === undefined) return content;
    const rank = rankOf(rule, path, first.start.length);
    const lost = { texts, rank, conditions: conditionsOf(path), restrictions: restrictionsOf(rule, path) };
    const bypass = bypassOf(lost, () => byRule.getOrInsertComputed(rule, pathsBeside), budget);
    if (bypass === undefined) return content;
    found.push(lostRestriction({ object, path: `spec.rules[${rule.index}].paths[${path.index}]` }, lost, bypass));
    const closed = { ...content, pipeline: null, ipFilter: null, rewriteTarget: '' };
    if (isRadix) return { ...closed, path: `${commonStart(texts).replace(/[{*].*/s, '')}*` };
    const own = content.pathRegexp === '' ? '' : `|${content.pathRegexp}`;
    return { ...closed, pathRegexp: expressionFor(texts) + own };
  };
}

function conditionsOf({ methods, headers, queries, matchAllHeader, matchAllQuery }: PathSpec): string[] {
  return Object.entries({ methods, headers, queries }).flatMap(([field, list]) =>
    list.length === 0 ? [] : JSON.stringify([field, list, matchAllHeader, matchAllQuery]),
  );
}

/** A path of a RadixTree cannot have alternatives. */
function commonStart(texts: readonly PathText[]): string {
  let common = texts[0]?.start ?? '';
  while (!texts.every(({ start }) => start.startsWith(common))) common = common.slice(0, -1);
  return common;
}

/** RadixTree has its own patterns in `path`, and ignores the other two fields. */
function missedTexts({ path, pathPrefix, pathRegexp }: PathSpec, isRadix: boolean): readonly PathText[] {
  if (!isRadix) {
    // `OPTIONS *` is a request.
    const missing = [path === '*' ? '' : path, pathPrefix].filter(missesRequests);
    return missing.flatMap((text) => meantPaths(text).texts);
  }
  if (path !== '') return /\/[:<]/.test(path) ? meantPaths(path).texts : [];
  if (pathPrefix !== '' && !missesRequests(pathPrefix)) return [plainText('prefix', pathPrefix)];
  return pathPrefix + pathRegexp === '' ? [] : meantPaths(pathPrefix || pathRegexp, pathPrefix === '').texts;
}

function maySharePaths(a: RuleSpec, b: RuleSpec): boolean {
  const [ours, theirs] = [hostsOf(a), hostsOf(b)];
  if (a === b || ours.length === 0 || theirs.length === 0) return true;
  return ours.some(({ match: one }) => theirs.some(({ match: other }) => mayMatchSameHost(one, other)));
}

function mayMatchSameHost(a: HostMatch, b: HostMatch): boolean {
  const [name, other] = a.kind === 'exact' ? [a, b] : [b, a];
  if (name.kind !== 'exact' || other.kind === 'regexp') return true;
  return other.kind === 'exact' ? name.value === other.value : name.value.includes(other.value);
}

function hasAllHosts(wide: RuleSpec, narrow: RuleSpec): boolean {
  const namesOf = (rule: RuleSpec) => new Set(hostsOf(rule).map(({ match }) => `${match.kind} ${match.value}`));
  if (wide === narrow || hostsOf(wide).length === 0) return true;
  return hostsOf(narrow).length > 0 && namesOf(wide).isSupersetOf(namesOf(narrow));
}
