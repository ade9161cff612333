// Finds the hosts that one compile has changed. It follows references from the changed units up to the rules, and
// compares the routes of each host before and after. A change of an attached filter or policy therefore counts for the
// hosts that it covers. The cost depends on the size of the change, not on the number of objects.
//
//   changed units ─▶ rules and owners that lead to them ─▶ routes by host, before and after ─▶ hosts that differ

import { isSidecarListener } from '#proxy/common/contract/sidecar.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { listenerPipelinesOf, pipelinesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { AnyUnit, HostMatch, PathContent, Unit } from '#proxy/common/contract/units/units.ts';
import { addAll, ManyMap } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { CompileDelta, CompiledUnit } from '#operator/compile/result.ts';
import { kindOfUnit, portOfListener } from '#proxy/common/contract/units/names.ts';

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
  /** The pipelines that the route's requests pass through, in order. */
  readonly pipelines: readonly string[];
  /**
   * The units that the route depends on: its pipelines, listener and listener filters, and whatever those refer to.
   * Of its owner's certificates, only the changed ones are included, because an owner can have a thousand.
   */
  readonly units: readonly string[];
}

export interface HostRoutes {
  /** The host as shown to users, such as `shop.example`, `*.shop.example`, or `*:8080` for any host on a port. */
  readonly name: string;
  readonly match: HostMatch | null;
  readonly before: Route[];
  readonly after: Route[];
}

type HostRule = Pick<HostRoutes, 'name' | 'match'> & Pick<Route, 'owner' | 'rule'>;

/**
 * Bounds the work for an edit that affects every host, such as that of a GlobalFilter on an IngressClass. The limit
 * applies to the old and to the new version separately.
 */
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

  /** Returns the affected hosts. `omitted` counts the hosts over the limit, which were not compared. */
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
      const routesOf = routeReader(units[side], units.changed);
      for (const { name, owner, rule } of served) {
        const host = hosts.get(name);
        if (host === undefined) omitted.add(name);
        else addAll(host[side], routesOf(owner, rule));
      }
    }
    const differing = [...hosts.values()].filter((host) => differs(host, units.changed));
    // If no host differs, the rules may have been reordered. That changes which rule gets a request, so all hosts
    // count.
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

/**
 * Returns one entry for each host of each affected rule. A rule is affected if it leads to a changed unit, or if the
 * settings of its owner unit have changed.
 */
function affectedRules(units: UnitVersions, side: 'before' | 'after', reached: ReadonlySet<string>): HostRule[] {
  const found: HostRule[] = [];
  for (const name of [...reached].filter((one) => kindOfUnit(one) === 'owner').toSorted()) {
    const owner = units[side](name)?.unit;
    if (owner?.kind !== 'owner' || !servesHttp(owner)) continue;
    const other = units[side === 'before' ? 'after' : 'before'](name)?.unit;
    const isWhole =
      other?.kind !== 'owner' ||
      !sameSettings(owner, other) ||
      targetsOf(owner).some((target) => kindOfUnit(target) !== 'rule' && reached.has(target));
    const kept = new Set(isWhole ? [] : other.content.rules);
    for (const ruleName of owner.content.rules) {
      const rule = reached.has(ruleName) || !kept.has(ruleName) ? units[side](ruleName)?.unit : undefined;
      if (rule?.kind !== 'rule') continue;
      const { listener } = owner.content;
      if (rule.content.hosts.length === 0)
        found.push({ name: `*:${portOfListener(listener)}`, match: null, owner, rule });
      for (const match of rule.content.hosts) found.push({ name: hostText(match), match, owner, rule });
    }
  }
  return found;
}

function routeReader(
  lookup: UnitLookup,
  changed: ReadonlySet<string>,
): (owner: Unit<'owner'>, rule: Unit<'rule'>) => Route[] {
  const known = new Map<string, string[]>();
  const withReferences = (name: string): string[] =>
    known.getOrInsertComputed(name, () => {
      const unit = lookup(name)?.unit;
      return [name, ...(unit === undefined ? [] : unitReferences(unit).flatMap(withReferences))];
    });
  return (owner, rule) => {
    const { listener, certificates = [] } = owner.content;
    const listenerPipelines = listenerPipelinesOf(rule.content, (name) => lookup(name)?.unit);
    const changedCertificates = certificates.filter((name) => changed.has(name));
    const ofListener = [listener, ...changedCertificates].concat(rule.content.listenerFilters ?? []);
    return rule.content.paths.map((path) => {
      const pipelines = pipelinesOf({ listenerPipelines, owner: owner.content, path });
      return { owner, rule, path, pipelines, units: [...pipelines, ...ofListener].flatMap(withReferences) };
    });
  };
}

function differs({ before, after }: HostRoutes, changed: ReadonlySet<string>): boolean {
  return before.length !== after.length || !after.every((route, index) => isSame(before[index], route, changed));
}

/** Whether a route does what it did before. `changed`: the names of the changed units. */
export function isSame(old: Route | undefined, now: Route, changed: ReadonlySet<string>): boolean {
  return (
    old !== undefined &&
    sameValue(old.path, now.path) &&
    sameValue({ ...old.rule.content, hosts: [], paths: [] }, { ...now.rule.content, hosts: [], paths: [] }) &&
    sameSettings(old.owner, now.owner) &&
    !now.units.some((name) => changed.has(name))
  );
}

/** `rules` and `certifiers` change whenever a namespace joins or leaves a shared host, so they are not compared. */
function sameSettings(a: Unit<'owner'>, b: Unit<'owner'>): boolean {
  const ignored = { rules: [], certifiers: [] };
  return a === b || sameValue({ ...a.content, ...ignored }, { ...b.content, ...ignored });
}
