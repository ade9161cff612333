// Selects the findings that concern one request, for `easegress explain` and the console. Once a route is selected,
// findings about other rules, paths and hosts are dropped. A finding that cannot be attributed is kept.

import { z } from 'zod';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { causesFirst } from '#operator/resources/validation/finding.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { claimingKinds } from './host-claims.ts';
import { keyOfTitle, placeOf, type ListenerAnswer } from './request.ts';

interface Sources<Finding> {
  readonly kinds: Kinds;
  readonly units: ReadonlyMap<string, CompiledUnit>;
  readonly objectOf: (key: string) => RawObject | undefined;
  readonly findingsOf: (key: string) => readonly Finding[];
}

/** Causes come first. */
export function routeFindings<Finding extends Diagnostic>(answer: ListenerAnswer, from: Sources<Finding>): Finding[] {
  const { units, objectOf, findingsOf } = from;
  const { owner, rule, before, pipeline, after, certificate } = answer;
  const originsOf = (names: readonly (string | null | undefined)[]): string[] =>
    names.flatMap((name) => units.get(name ?? '')?.unit.origins ?? []).map(keyOf);
  const pools = pipeline?.upstreams.map(({ name }) => name) ?? [];
  const own = new Set(originsOf([rule, before, pipeline?.name, after, ...pools]));
  const route = selectedRoute(answer, units);
  const keys = new Set([...originsOf([owner, certificate?.name]), ...own]);
  const concerns = (key: string, finding: Finding): boolean => {
    const object = objectOf(key);
    if (route === null || object === undefined) return true;
    // Objects that share the host matter only for its certificate.
    if (!own.has(key) && sharingKinds.has(object.kind) && !finding.path.startsWith('spec.tls')) return false;
    return !isOfOtherRoute(object, finding.path, route);
  };
  const found = [...keys].flatMap((key) => findingsOf(key).filter((finding) => concerns(key, finding)));
  // The fault may be in an object that a finding names. The loop also visits what it adds.
  for (const { message } of found) {
    for (const [title, kind = ''] of message.matchAll(/\b([A-Z][A-Za-z]+) [\w.-]+\/[\w.-]+/g)) {
      const key = keyOfTitle(title);
      if (keys.has(key) || (route !== null && kind !== 'FunctionSpec' && claimingKinds(from.kinds).includes(kind)))
        continue;
      keys.add(key);
      found.push(...findingsOf(key));
    }
  }
  return found.toSorted((a, b) => causesFirst(a.object, b.object));
}

const sharingKinds: ReadonlySet<string> = new Set(['Ingress', 'HTTPRoute', 'GRPCRoute', 'FunctionSpec']);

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
  return { ...place, rule: rule.slice(rule.lastIndexOf('/') + 1), path: String(path), matched };
}

const ingressSpec = z.object({
  tls: z.array(z.object({ hosts: z.array(z.string()).nullish() })).nullish(),
  rules: z.array(
    z.object({
      host: z.string().nullish(),
      http: z.object({ paths: z.array(z.object({ path: z.string().nullish() })) }).nullish(),
    }),
  ),
});
const httpRule = z.object({ matches: z.array(z.object({ path: z.object({ value: z.string() }) })).min(1) });
const ingresses = new WeakMap<object, z.infer<typeof ingressSpec> | undefined>();

function isOfOtherRoute({ kind, spec }: RawObject, field: string, route: Route): boolean {
  const [, list, index, path] = /^spec\.(rules|tls)\[(\d+)\](?:(?:\.http)?\.paths\[(\d+)\])?/.exec(field) ?? [];
  if (index === undefined) return false;
  if (kind === 'HTTPServer') return index !== route.rule || (path !== undefined && path !== route.path);
  if (kind === 'HTTPRoute' && Array.isArray(spec['rules'])) {
    const { data } = httpRule.safeParse(spec['rules'][Number(index)]);
    return data?.matches.every((match) => isOtherPath(match.path.value, route)) ?? false;
  }
  if (kind !== 'Ingress') return false;
  if (!ingresses.has(spec)) ingresses.set(spec, ingressSpec.safeParse(spec).data);
  const { tls, rules = [] } = ingresses.get(spec) ?? {};
  const isOtherHost = (host: string): boolean => host !== route.host && /^[a-z\d.-]+$/.test(host);
  if (list === 'tls') {
    const hosts = tls?.[Number(index)]?.hosts ?? [];
    return hosts.length > 0 && hosts.every(isOtherHost);
  }
  const rule = rules[Number(index)];
  // If no rule has the host, the request came through a wildcard or an alias.
  if (isOtherHost(rule?.host ?? '') && rules.some(({ host }) => host === route.host)) return true;
  return path !== undefined && isOtherPath(rule?.http?.paths[Number(path)]?.path ?? '', route);
}

function isOtherPath(written: string, { matched, target }: Route): boolean {
  if (!/^\/[\w/.~-]*$/.test(written)) return false;
  if (matched !== '') return withoutSlash(matched) !== withoutSlash(written);
  return !target.toLowerCase().startsWith(withoutSlash(written).toLowerCase());
}

function withoutSlash(path: string): string {
  return path.replace(/\/$/, '');
}
