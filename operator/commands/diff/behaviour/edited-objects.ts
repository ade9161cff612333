// Names the added, edited and removed objects that a route is built from.

import { keyOf, type RawObject, titleOf } from '#operator/resources/object.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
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

  /**
   * The edited annotations of the objects that these units come from, and the edited fields of the BackendPolicies of their
   * pools. Each entry names one object. Other fields are left out, because they may belong to another route.
   */
  fieldsOf(units: readonly string[]): string[] {
    const objects = units.flatMap((name) => {
      const { unit } = this.state.compiled.get(name) ?? {};
      const pools = unit?.kind === 'pipeline' ? unitReferences(unit) : [];
      return [
        ...(unit?.origins ?? []),
        ...pools.flatMap((pool) => this.state.compiled.get(pool)?.settings?.policies ?? []),
      ];
    });
    return objects.flatMap((object) => {
      const [before, after] = [this.other, this.state].map((state) => state.objects.get(keyOf(object)));
      if (before === undefined || after === undefined) return [];
      const used = this.state.options.kinds.get(object.kind)?.usedAnnotations;
      const [old = {}, now = {}] = [before, after].map(({ annotations }) => used?.(annotations));
      const edited = (one: Mapping, other: Mapping): string[] =>
        Object.keys({ ...one, ...other }).filter((key) => !sameValue(one[key], other[key]));
      const names = [
        ...edited(old, now).map((name) => name.slice(name.indexOf('/') + 1)),
        ...(object.kind === 'BackendPolicy' ? edited(before.spec, after.spec) : []),
      ];
      const quoted = names.toSorted().map((name) => `\`${name}\``);
      return names.length === 0 ? [] : `${quoted.join(', ')} of ${titleOf(object)}`;
    });
  }

  /** Like of(), but includes all units that the unit refers to, directly or indirectly. */
  behind(name: string): readonly string[] {
    return this.byUnit.getOrInsertComputed(name, () => {
      const unit = this.state.units.get(name);
      const below = unit === undefined ? [] : unitReferences(unit).flatMap((inner) => this.behind(inner));
      return [...new Set([...this.of(name), ...below])];
    });
  }
}
