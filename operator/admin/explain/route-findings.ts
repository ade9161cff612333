// Selects the findings that concern one request, for `easegress explain` and the console. Once a route is selected,
// findings about other rules, paths and hosts are dropped. A finding that cannot be attributed is kept.

import { type Diagnostic, withoutFacts } from '#proxy/common/contract/diagnostics.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { causesFirst } from '#operator/resources/validation/finding.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject, parseKey } from '#operator/resources/object.ts';
import { lastPartOfUnit } from '#proxy/common/contract/units/names.ts';
import { claimingKinds } from './host-claims.ts';
import { placeOf, type ListenerAnswer } from './request.ts';

interface Sources<Finding> {
  readonly kinds: Kinds;
  readonly units: ReadonlyMap<string, CompiledUnit>;
  readonly objectOf: (key: string) => RawObject | undefined;
  readonly findingsOf: (key: string) => readonly Finding[];
}

/** Causes come first. */
export function routeFindings<Finding extends Diagnostic>(
  answer: ListenerAnswer,
  from: Sources<Finding>,
): Omit<Finding, 'facts'>[] {
  const { kinds, units, objectOf, findingsOf } = from;
  const { owner, rule, pipeline, pipelines, certificate } = answer;
  const originsOf = (names: readonly (string | null | undefined)[]): string[] =>
    names.flatMap((name) => units.get(name ?? '')?.unit.origins ?? []).map(keyOf);
  const pools = pipeline?.upstreams.map(({ name }) => name) ?? [];
  const own = new Set(originsOf([rule, ...pipelines, ...pools]));
  const route = selectedRoute(answer, units);
  const keys = new Set([...originsOf([owner, certificate?.name]), ...own]);
  const concerns = (key: string, finding: Finding): boolean => {
    const object = objectOf(key);
    if (route === null || object === undefined) return true;
    // Objects that share the host matter only for its certificate.
    const onlyShares = !own.has(key) && kinds.get(object.kind)?.explain?.sharesHosts === true;
    if (onlyShares && !finding.path.startsWith('spec.tls')) return false;
    return !isOfOtherRoute(object, finding.path, route, kinds);
  };
  const found = [...keys].flatMap((key) => findingsOf(key).filter((finding) => concerns(key, finding)));
  // The fault may be in an object that a finding names. The loop also visits what it adds.
  for (const finding of found) {
    for (const key of relatedKeys(finding)) {
      const { kind } = parseKey(key);
      const isRival = claimingKinds(kinds).includes(kind) && kinds.get(kind)?.explain?.isBackend !== true;
      if (keys.has(key) || (route !== null && isRival)) continue;
      keys.add(key);
      found.push(...findingsOf(key));
    }
  }
  return found.toSorted((a, b) => causesFirst(a.object, b.object)).map(withoutFacts);
}

function relatedKeys({ facts: { cause, related } = {} }: Diagnostic): string[] {
  if (cause !== undefined) return [keyOf(cause.object), ...relatedKeys(cause)];
  return related === undefined ? [] : [related];
}

interface Route {
  readonly host: string;
  readonly target: string;
  /** For an HTTPServer, the positions in its `spec`. */
  readonly rule: string;
  readonly path: string;
  /** The exact path or the prefix that matched; empty for a regular expression. */
  readonly matched: string;
}

function selectedRoute({ url, rule, path }: ListenerAnswer, units: Sources<never>['units']): Route | null {
  const unit = units.get(rule ?? '')?.unit;
  const content = unit?.kind === 'rule' ? unit.content.paths[path ?? -1] : undefined;
  const place = placeOf(url);
  if (rule === null || content === undefined || place === null) return null;
  const matched = content.path || content.pathPrefix || '';
  return { ...place, rule: lastPartOfUnit(rule), path: String(path), matched };
}

function isOfOtherRoute({ kind, spec }: RawObject, field: string, route: Route, kinds: Kinds): boolean {
  const [, list = '', index, path] = /^spec\.(rules|tls)\[(\d+)\](?:(?:\.http)?\.paths\[(\d+)\])?/.exec(field) ?? [];
  if (index === undefined) return false;
  if (kind === 'HTTPServer') return index !== route.rule || (path !== undefined && path !== route.path);
  const place = { list, index: Number(index), path: path === undefined ? undefined : Number(path) };
  const selected = { host: route.host, isOtherPath: (written: string) => isOtherPath(written, route) };
  return kinds.get(kind)?.explain?.isOfOtherRoute?.(spec, place, selected) ?? false;
}

function isOtherPath(written: string, { matched, target }: Route): boolean {
  if (!/^\/[\w/.~-]*$/.test(written)) return false;
  if (matched !== '') return withoutSlash(matched) !== withoutSlash(written);
  return !target.toLowerCase().startsWith(withoutSlash(written).toLowerCase());
}

function withoutSlash(path: string): string {
  return path.replace(/\/$/, '');
}
