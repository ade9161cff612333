// The units on the way of a request, as a graph of names. It answers which routes lead to some units without unpacking any
// content, which would take long with thousands of routes. "Route" stands for a rule or an MQTT broker here.
//
//   listener ◀── owner ──▶ pipeline        an owner is the parent of its rules, and a listener that of its broker
//      broker, rule ──▶ pipeline ──▶ upstream, consumers

import { ManyMap } from '#proxy/common/primitives/collections.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';

export interface UnitLinks {
  /** The units that a request meets if it meets this one. */
  readonly next: readonly string[];
  /** The routes that this unit is a parent of. */
  readonly routes: readonly string[];
  /** The keys of the objects whose Secrets and ConfigMaps the unit may contain. */
  readonly referrers: readonly string[];
}

export function linksOf(unit: AnyUnit): UnitLinks {
  const origins = unit.origins.map(({ kind, namespace, name }) => `${kind}/${namespace}/${name}`);
  if (unit.kind === 'listener') {
    const { tls, mqtt } = unit.content;
    return { next: [], routes: mqtt ? [mqtt.broker] : [], referrers: tls?.ca ? origins : [] };
  }
  if (unit.kind === 'owner') {
    const { listener, before, after, listenerFilters, rules, tls } = unit.content;
    const next = [listener, before ?? [], after ?? [], listenerFilters?.pipelines ?? []].flat();
    return { next, routes: rules, referrers: tls?.clients ? origins : [] };
  }
  if (unit.kind !== 'rule') return { next: unitReferences(unit), routes: [], referrers: origins };
  return { next: unitReferences(unit).concat(unit.content.listenerFilters ?? []), routes: [], referrers: [] };
}

export class UnitGraph {
  readonly links: ReadonlyMap<string, UnitLinks>;
  readonly parents = new ManyMap();
  private readonly previous = new ManyMap();

  constructor(links: ReadonlyMap<string, UnitLinks>) {
    this.links = links;
    for (const [name, { next, routes }] of links) {
      for (const target of next) this.previous.add(target, name);
      for (const route of routes) this.parents.add(route, name);
    }
  }

  /** Maps each target, and each unit from which a request reaches a target, to the name of that target. */
  leadingTo(targets: Iterable<string>): Map<string, string> {
    const found = new Map(Array.from(targets, (name) => [name, name]));
    // The loop also visits the names that it adds.
    for (const [name, target] of found) {
      for (const other of [...this.previous.of(name), ...(this.links.get(name)?.routes ?? [])])
        if (!found.has(other)) found.set(other, target);
    }
    return found;
  }
}
