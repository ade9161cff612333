// Identities for the rules, paths and pools whose units are named by a position. An identity comes from what the thing
// matches or calls, so every operator computes the same one. It becomes a label of metrics, and therefore never shows the
// value of a header or a parameter. Proxies derive the usual identities themselves (contract/units/identity.ts).

import type { PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { firstHostOf } from '#proxy/common/contract/units/identity.ts';
import { type Mapping, listOf, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import type { PathSpec, RuleSpec } from '#operator/resources/http-server/http-server.ts';
import { digest } from './engine/emit.ts';
import { hostsOf } from './routes/host-matches.ts';

/** Only for the rules that share their first host with another rule. Their first path tells them apart. */
export function ruleIdentities(rules: readonly RuleSpec[]): Map<RuleSpec, string> {
  const sharing = [...Map.groupBy(rules, hostOf).values()].filter(({ length }) => length > 1).flat();
  return distinctNames(sharing, [
    (rule) => hostOf(rule) + (rule.paths[0] === undefined ? '' : pathOf(rule.paths[0])),
    (rule) => `:${shortDigest(hostsOf(rule).map(({ match }) => match))}`,
  ]);
}

/** For the paths that have a `backendPool`. */
export function pathIdentities(rules: readonly RuleSpec[]): Map<PathSpec, string> {
  const hosts = new Map<PathSpec, string>();
  for (const rule of rules) {
    for (const path of rule.paths) if (path.backendPool !== undefined) hosts.set(path, hostOf(rule));
  }
  return distinctNames(
    [...hosts.keys()],
    [(path) => `${hosts.get(path)}${pathOf(path)}`, ({ backendPool }) => `:${targetOf(mappingOf(backendPool))}`],
  );
}

/** For the pools that have a `filter`. */
export function candidateIdentities(uses: readonly PoolUse[]): Map<PoolUse, string> {
  return distinctNames(
    uses.filter(({ role }) => role.startsWith('candidate#')),
    [({ pool }) => `candidate:${selectionOf(pool)}`, ({ pool }) => `:${targetOf(pool)}`],
  );
}

/** Each further part is appended only to the names that are still equal. Those that remain equal are numbered. */
function distinctNames<T>(items: readonly T[], parts: readonly ((item: T) => string)[]): Map<T, string> {
  const names = new Map<T, string>();
  const equalGroups = (among: readonly T[]): T[][] =>
    [...Map.groupBy(among, (item) => names.get(item)).values()].filter(({ length }) => length > 1);
  let unclear = items;
  for (const part of parts) {
    for (const item of unclear) names.set(item, (names.get(item) ?? '') + part(item));
    unclear = equalGroups(unclear).flat();
  }
  for (const group of equalGroups(items)) {
    for (const [index, item] of group.entries()) if (index > 0) names.set(item, `${names.get(item)}:${index + 1}`);
  }
  return names;
}

function hostOf(rule: RuleSpec): string {
  return firstHostOf(hostsOf(rule).map(({ match }) => match));
}

function pathOf({ path, pathPrefix, pathRegexp, methods, headers, queries }: PathSpec): string {
  const text = path || (pathPrefix === '' && pathRegexp !== '' ? `/~${pathRegexp}` : `${pathPrefix || '/'}*`);
  const conditions = [...headers, ...queries].map(({ key, values, regexp }) => [key, [values, regexp]] as const);
  const parts = [text, methods.toSorted().join('+'), conditions.length === 0 ? '' : conditionsOf(conditions)];
  return parts.filter((part) => part !== '').join(':');
}

/** The share of a pool is left out, and so are its servers, because both change during a rollout. */
function selectionOf(pool: Mapping): string {
  const { policy = 'general', headers, urls = [], methods = [] } = mappingOf(pool['filter']);
  if (policy !== '' && policy !== 'general') return [textOf(policy), ...serviceOf(pool)].join(':');
  const requests = [...listOf(urls), ...listOf(methods)];
  return conditionsOf([
    ...Object.entries(mappingOf(headers)),
    ...(requests.length === 0 ? [] : [['url', requests] as const]),
  ]);
}

/** The names, and a digest of what they must match. A digest of a credential would help to guess it, so it is left out. */
function conditionsOf(conditions: readonly (readonly [name: string, expected: unknown])[]): string {
  const names = new Set(conditions.map(([name]) => name.toLowerCase()));
  const expected = conditions.filter(([name]) => !isCredentialName(name)).map((condition) => digest(condition));
  return (
    [...names].toSorted().slice(0, 3).join('+') + (expected.length === 0 ? '' : `-${shortDigest(expected.toSorted())}`)
  );
}

function serviceOf({ service, serviceName, serverTags }: Mapping): string[] {
  return [memberOf(service, 'name') ?? serviceName, ...listOf(serverTags)].map(textOf).filter((name) => name !== '');
}

function targetOf(pool: Mapping): string {
  const [server] = listOf(pool['servers']);
  return serviceOf(pool).join(':') || (URL.parse(textOf(memberOf(server, 'url')))?.host ?? '');
}

function shortDigest(value: unknown): string {
  return digest(value).slice(0, 6);
}
