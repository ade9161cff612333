// Rules for an HTTPServer that exceeds a limit: all of its hosts answer 503, and its paths are not read. All hosts are kept,
// because requests for a missing one could reach another server. The hosts are merged into a few rules, so that the object
// costs less than a valid one of the same size.

import { regexpField } from '#proxy/common/primitives/schema/fields.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { isMapping, listOf } from '#proxy/common/primitives/mapping.ts';
import { writtenOut } from '#proxy/common/primitives/text/regexp.ts';
import { type Finding, closing } from '../validation/finding.ts';
import { isHostText, maxHosts, maxRules, ruleSchema, type RuleSpec } from './http-server.ts';
import { regexpBounds } from '../validation/regexp-bounds.ts';

/** Maximum size of the hosts in a rule, in bytes. */
const maxRuleBytes = 500_000;

type Host = RuleSpec['hosts'][number];

/** A finding for rules that exceed a size limit. Null if the rules are within the limits. */
export function rulesFault(rules: unknown): Finding | null {
  const { length } = listOf(rules);
  const hosts = listOf(rules).reduce((sum: number, rule) => sum + countHosts(rule), 0);
  if (length <= maxRules && hosts <= maxHosts) return null;
  const [count, what, max] = hosts > maxHosts ? [hosts, 'hosts in total', maxHosts] : [length, 'entries', maxRules];
  const problem = `\`rules\` has ${count} ${what}; expected at most ${max}`;
  const statement = closing('hosts', problem, '; split them into several HTTPServers');
  return { code: 'InvalidField', path: ['spec', 'rules'], ...statement };
}

/** Regular expressions and prefix patterns are matched one by one, so only as many are kept as an object may have. */
export function closedRules(rules: unknown): RuleSpec[] {
  const hosts = new Map<string, Host>();
  const mayTry = trying();
  let any = false;
  for (const rule of listOf(rules)) {
    const configured = configuredBy(rule);
    any ||= isMapping(rule) && (configured.length === 0 || configured.some(isAny));
    for (const each of configured) {
      const { value, isRegexp } = each;
      const key = `${isRegexp} ${String(value)}`;
      if (typeof value !== 'string' || isAny(each) || hosts.has(key)) continue;
      const found = !isRegexp && !/^\*[^.]|[^.]\*$/.test(value);
      if (found ? isHostText(value) : mayTry({ isRegexp, value })) hosts.set(key, { isRegexp, value });
    }
  }
  const groups = inGroups([...hosts.values()]);
  return [...groups, ...(any ? [[]] : [])].map(closedRule);
}

function isAny({ value, isRegexp }: ConfiguredHost): boolean {
  return !isRegexp && typeof value === 'string' && hostName(value) === '*';
}

function trying(): (host: Host) => boolean {
  const expression = regexpField('');
  let { count, size } = regexpBounds;
  return ({ isRegexp, value }) => {
    if (count === 0) return false;
    const cost = isRegexp ? writtenOut(value) : 0;
    if (cost > size) return false;
    // Invalid expressions also count, because detecting them takes just as long.
    count--;
    size -= cost;
    return isRegexp ? expression.safeParse(value).success : isHostText(value);
  };
}

function closedRule(hosts: Host[], index: number): RuleSpec {
  const { paths, ...rule } = ruleSchema.parse({ paths: [{}] });
  return { ...rule, hosts, index, paths: paths.map((path) => ({ ...path, index: 0, refused: true })) };
}

/** Splits hosts into groups that fit into a rule unit, whose size is limited. */
export function inGroups<T>(hosts: readonly T[]): T[][] {
  const groups: T[][] = [];
  let room = 0;
  for (const host of hosts) {
    const bytes = Buffer.byteLength(JSON.stringify(host));
    room -= bytes;
    if (room < 0) {
      groups.push([]);
      room = maxRuleBytes - bytes;
    }
    groups.at(-1)?.push(host);
  }
  return groups;
}

interface ConfiguredHost {
  readonly value: unknown;
  readonly isRegexp: boolean;
}

/** As in the schema, entries without a value count as well. */
function countHosts(rule: unknown): number {
  if (!isMapping(rule)) return 0;
  const { host, hostRegexp, hosts } = rule;
  return listOf(hosts).length + Number(isSet(host)) + Number(isSet(hostRegexp));
}

const unreadable: ConfiguredHost = { value: 0, isRegexp: false };

function configuredBy(rule: unknown): ConfiguredHost[] {
  if (!isMapping(rule)) return [];
  const { host, hostRegexp, hosts } = rule;
  return [
    { value: host, isRegexp: false },
    { value: hostRegexp, isRegexp: true },
    ...listOf(hosts).map((each) =>
      isMapping(each) ? { value: each['value'], isRegexp: each['isRegexp'] === true } : unreadable,
    ),
  ].filter(({ value }) => isSet(value));
}

function isSet(value: unknown): boolean {
  return value !== undefined && value !== null && value !== '';
}
