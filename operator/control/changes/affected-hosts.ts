// Finds the hosts that one compile has changed. It walks from the changed units up to their rules, and compares the routes
// of each host before and after. So attached filters and policies belong to the hosts that they cover, and the cost depends
// on the size of the change, not on the number of objects.
//
//   changed units ─▶ rules and owners that lead to them ─▶ routes by host, before and after ─▶ hosts that differ

import { isSidecarListener } from '#proxy/common/contract/sidecar.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { pipelinesOfPath, unitReferences } from '#proxy/common/contract/units/references.ts';
import type { AnyUnit, HostMatch, PathContent, Unit } from '#proxy/common/contract/units/units.ts';
import { addAll, getOrInsert, ManyMap } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { CompileDelta, CompiledUnit } from '#operator/compile/result.ts';

export type UnitLookup = (name: string) => CompiledUnit | undefined;

export interface UnitVersions {
  readonly before: UnitLookup;
  readonly after: UnitLookup;
  /** The names of the units that were added, removed, or have other content. */
  readonly changed: ReadonlySet<string>;
}

export interface Route {
  readonly owner: Unit<'owner'>;
  readonly rule: Unit<'rule'>;
  readonly path: PathContent;
  /** The pipelines that its requests pass through, in order. */
  readonly pipelines: readonly string[];
  /** Those pipelines, its listener with its filters, and its certificates, with all units that they refer to. */
  readonly units: readonly string[];
}

export interface HostRoutes {
  /** Such as `shop.example`, `*.shop.example`, or `*:8080` for any host on a port. */
  readonly name: string;
  readonly match: HostMatch | null;
  readonly before: Route[];
  readonly after: Route[];
}

type HostRule = Pick<HostRoutes, 'name' | 'match'> & Pick<Route, 'owner' | 'rule'>;

/** For each of the two versions. Bounds the work for an edit that concerns every host, such as that of a filter on the class. */
const maxComparedHosts = 500;

export class AffectedHosts {
  /** Unit → the units that refer to it. An owner also refers to its listener, and a rule to its listener's filters. */
  private readonly referrers = new ManyMap();

  /** Must be called with the result of every compile. */
  take({ upserts, removes }: CompileDelta, before: UnitLookup): void {
    const changed = upserts.filter(({ unit }) => unit.hash !== before(unit.name)?.unit.hash);
    for (const name of removes.concat(changed.map(({ unit }) => unit.name)))
      for (const target of targetsOf(before(name)?.unit)) this.referrers.remove(target, name);
    for (const { unit } of changed) for (const target of targetsOf(unit)) this.referrers.add(target, unit.name);
  }

  /** `omitted` is the number of further hosts, which were not compared. */
  find(units: UnitVersions): { readonly hosts: HostRoutes[]; readonly omitted: number } {
    // A unit that has lost a reference has changed itself, so the current references are enough.
    const reached = new Set(units.changed);
    for (const name of reached) for (const referrer of this.referrers.of(name)) reached.add(referrer);
    const sides = (['after', 'before'] as const).map((side) => ({ side, served: affectedRules(units, side, reached) }));
    const hosts = new Map<string, HostRoutes>();
    for (const { served } of sides) {
      const limit = hosts.size + maxComparedHosts;
      for (const { name, match } of served)
        if (hosts.size < limit && !hosts.has(name)) hosts.set(name, { name, match, before: [], after: [] });
    }
    const omitted = new Set<string>();
    for (const { side, served } of sides) {
      const routesOf = routeReader(units[side]);
      for (const { name, owner, rule } of served) {
        const host = hosts.get(name);
        if (host === undefined) omitted.add(name);
        else addAll(host[side], routesOf(owner, rule));
      }
    }
    const differing = [...hosts.values()].filter((host) => differs(host, units.changed));
    // Rules that only changed places still compete differently for requests.
    return { hosts: differing.length > 0 ? differing : [...hosts.values()], omitted: omitted.size };
  }
}

function targetsOf(unit: AnyUnit | undefined): string[] {
  if (unit === undefined || unit.kind === 'mesh' || unit.kind === 'broker') return [];
  if (unit.kind === 'rule') return unitReferences(unit).concat(unit.content.listenerFilters ?? []);
  if (unit.kind !== 'owner') return unitReferences(unit);
  return servesHttp(unit) ? [unit.content.listener, ...unitReferences(unit)] : [];
}

export function servesHttp({ content }: Unit<'owner'>): boolean {
  return content.stream === undefined && content.challenges !== true && !isSidecarListener(content.listener);
}

/** The rules that lead to a changed unit, and all rules of an owner whose own settings have changed, once for each host. */
function affectedRules(units: UnitVersions, side: 'before' | 'after', reached: ReadonlySet<string>): HostRule[] {
  const found: HostRule[] = [];
  for (const name of [...reached].filter((one) => one.startsWith('owner/')).toSorted()) {
    const owner = units[side](name)?.unit;
    if (owner?.kind !== 'owner' || !servesHttp(owner)) continue;
    const other = units[side === 'before' ? 'after' : 'before'](name)?.unit;
    const isWhole =
      other?.kind !== 'owner' ||
      !sameSettings(owner, other) ||
      targetsOf(owner).some((target) => !target.startsWith('rule/') && reached.has(target));
    const kept = new Set(isWhole ? [] : other.content.rules);
    for (const ruleName of owner.content.rules) {
      const rule = reached.has(ruleName) || !kept.has(ruleName) ? units[side](ruleName)?.unit : undefined;
      if (rule?.kind !== 'rule') continue;
      const { listener } = owner.content;
      if (rule.content.hosts.length === 0)
        found.push({ name: `*${listener.slice(listener.lastIndexOf(':'))}`, match: null, owner, rule });
      for (const match of rule.content.hosts) found.push({ name: hostText(match), match, owner, rule });
    }
  }
  return found;
}

function routeReader(lookup: UnitLookup): (owner: Unit<'owner'>, rule: Unit<'rule'>) => Route[] {
  const known = new Map<string, string[]>();
  const withReferences = (name: string): string[] =>
    getOrInsert(known, name, () => {
      const unit = lookup(name)?.unit;
      return [name, ...(unit === undefined ? [] : unitReferences(unit).flatMap(withReferences))];
    });
  return (owner, rule) => {
    const { listener, before, after, certificates = [] } = owner.content;
    const first = [...(listenerPipelinesOf(rule, lookup) ?? []), before];
    const ofListener = [listener, ...certificates].concat(rule.content.listenerFilters ?? []);
    return rule.content.paths.map((path) => {
      const pipelines = [...first, ...pipelinesOfPath(path), after].filter((name) => name !== null);
      return { owner, rule, path, pipelines, units: [...pipelines, ...ofListener].flatMap(withReferences) };
    });
  };
}

/** The filters of a Gateway's listener that run before the rule. Null if they cannot run, which closes the rule. */
export function listenerPipelinesOf({ content }: Unit<'rule'>, lookup: UnitLookup): readonly string[] | null {
  if (content.listenerFilters === undefined) return [];
  const owner = lookup(content.listenerFilters)?.unit;
  return owner?.kind === 'owner' ? (owner.content.listenerFilters?.pipelines ?? null) : null;
}

function differs({ before, after }: HostRoutes, changed: ReadonlySet<string>): boolean {
  const isSame = (old: Route | undefined, now: Route): boolean =>
    old !== undefined &&
    sameValue(old.path, now.path) &&
    sameValue({ ...old.rule.content, hosts: [], paths: [] }, { ...now.rule.content, hosts: [], paths: [] }) &&
    sameSettings(old.owner, now.owner) &&
    !now.units.some((name) => changed.has(name));
  return before.length !== after.length || !after.every((route, index) => isSame(before[index], route));
}

function sameSettings(a: Unit<'owner'>, b: Unit<'owner'>): boolean {
  return a === b || sameValue({ ...a.content, rules: [] }, { ...b.content, rules: [] });
}
