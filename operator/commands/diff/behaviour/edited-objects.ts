// Names the added, edited and removed objects that a route is built from.

import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { State } from './state.ts';

export class EditedObjects {
  private readonly state: State;
  private readonly other: State;
  private readonly byUnit = new Map<string, readonly string[]>();

  /** Units are looked up in `state`. An object counts as edited if it differs in `other`. */
  constructor(state: State, other: State) {
    this.state = state;
    this.other = other;
  }

  /** The edited objects from which this unit is built, as `Kind namespace/name`. */
  of(unit: string): string[] {
    const contentOf = (object?: RawObject): unknown => [object?.spec, object?.annotations, object?.labels];
    return (this.state.units.get(unit)?.origins ?? [])
      .map(keyOf)
      .filter((key) => !sameValue(contentOf(this.state.objects.get(key)), contentOf(this.other.objects.get(key))))
      .map((key) => key.replace(/\/+/, ' '));
  }

  /** Like of(), but includes all units that the unit refers to, directly or indirectly. */
  behind(name: string): readonly string[] {
    return getOrInsert(this.byUnit, name, () => {
      const unit = this.state.units.get(name);
      const below = unit === undefined ? [] : unitReferences(unit).flatMap((inner) => this.behind(inner));
      return [...new Set([...this.of(name), ...below])];
    });
  }
}
