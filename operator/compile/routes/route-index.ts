// Finds the paths of an HTTPServer whose hosts and text match every request that another path matches. It may miss one,
// for example behind a regular expression, but never returns one that matches less.
//
//   host ─▶ groups of rules with the same hosts ─▶ exact text | each length of prefix | same pattern ─▶ routes, in order

import type { HostMatch } from '#proxy/common/contract/units/units.ts';
import type { PathSpec, RuleSpec } from '#operator/resources/http-server/http-server.ts';
import { hostsOf } from './host-matches.ts';
import { type PathText, textsOf } from './path-texts.ts';

export interface Route {
  readonly rule: RuleSpec;
  readonly path: PathSpec;
  readonly texts: readonly PathText[];
  /** The router tries routes with a lower number first. */
  readonly order: number;
}

/** Rules with the same hosts. Their paths are indexed at the first lookup. */
export class HostGroup {
  readonly rules: RuleSpec[] = [];
  readonly id: number;
  private readonly isRadix: boolean;
  private table: Table | null = null;

  constructor(id: number, isRadix: boolean) {
    this.id = id;
    this.isRadix = isRadix;
  }

  /** Adds the lists of routes that match all of `text`, each in order. Returns the number of lookups. */
  covering(text: PathText, lists: (readonly Route[])[]): number {
    const { routes, prefixLengths } = (this.table ??= tableOf(this.rules, this.isRadix));
    const same = text.kind === 'prefix' ? undefined : routes[text.kind].get(keyOf(text));
    if (same !== undefined) lists.push(same);
    let lookups = 1;
    for (const length of prefixLengths) {
      if (length > text.start.length) break;
      lookups++;
      const wider = routes.prefix.get(text.start.slice(0, length));
      if (wider !== undefined) lists.push(wider);
    }
    return lookups;
  }
}

interface Table {
  readonly routes: Readonly<Record<PathText['kind'], Map<string, Route[]>>>;
  /** Ascending. */
  readonly prefixLengths: readonly number[];
}

const anyHost: HostMatch = { kind: 'suffix', value: '' };

export class RouteIndex {
  private readonly byExactHost = new Map<string, HostGroup[]>();
  private readonly byOtherHost: [HostMatch, HostGroup][] = [];

  constructor(rules: readonly RuleSpec[], isRadix: boolean) {
    const groups = new Map<string, HostGroup>();
    for (const rule of rules) {
      const hosts = matchesOf(rule);
      const create = (): HostGroup => this.listed(new HostGroup(groups.size, isRadix), hosts);
      groups.getOrInsertComputed(JSON.stringify(hosts), create).rules.push(rule);
    }
  }

  /** For each host of the rule, the groups that match all of it. Hosts with the same groups appear once. */
  groupsOf(rule: RuleSpec): (readonly HostGroup[])[] {
    const distinct = new Map<string, HostGroup[]>();
    for (const host of matchesOf(rule)) {
      const exact = host.kind === 'exact' ? (this.byExactHost.get(host.value) ?? []) : [];
      const groups = [...exact, ...this.byOtherHost.filter(([wide]) => includes(wide, host)).map(([, group]) => group)];
      distinct.set(groups.map(({ id }) => id).join(), groups);
    }
    return [...distinct.values()];
  }

  private listed(group: HostGroup, hosts: readonly HostMatch[]): HostGroup {
    for (const host of hosts) {
      if (host.kind === 'exact') this.byExactHost.getOrInsertComputed(host.value, () => []).push(group);
      else this.byOtherHost.push([host, group]);
    }
    return group;
  }
}

/** Without refused paths, whose conditions may be incomplete. */
export function routesOf(rule: RuleSpec, isRadix: boolean): Route[] {
  return rule.paths
    .filter(({ refused }) => !refused)
    .map((path) => ({ rule, path, texts: textsOf(path, isRadix), order: rule.index * ruleSpan + path.index }));
}

/** Larger than the number of paths in any rule. */
const ruleSpan = 2 ** 17;

function tableOf(rules: readonly RuleSpec[], isRadix: boolean): Table {
  const routes: Table['routes'] = { exact: new Map(), prefix: new Map(), pattern: new Map() };
  const lengths = new Set<number>();
  for (const route of rules.flatMap((rule) => routesOf(rule, isRadix))) {
    for (const text of route.texts) {
      const known = routes[text.kind].get(keyOf(text));
      if (known === undefined) routes[text.kind].set(keyOf(text), [route]);
      else known.push(route);
      if (text.kind === 'prefix') lengths.add(text.start.length);
    }
  }
  return { routes, prefixLengths: [...lengths].toSorted((a, b) => a - b) };
}

function matchesOf(rule: RuleSpec): readonly HostMatch[] {
  const hosts = hostsOf(rule);
  return hosts.length === 0 ? [anyHost] : hosts.map(({ match }) => match);
}

function keyOf({ kind, start, source }: PathText): string {
  return kind === 'pattern' ? source : start;
}

function includes(wide: HostMatch, { kind, value }: HostMatch): boolean {
  if (wide === anyHost || (wide.kind === kind && wide.value === value)) return true;
  if (wide.kind === 'regexp' || (kind !== 'exact' && kind !== wide.kind)) return false;
  return value !== wide.value && (wide.kind === 'suffix' ? value.endsWith(wide.value) : value.startsWith(wide.value));
}
