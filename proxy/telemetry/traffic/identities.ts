// Pools and pipelines are counted by their identity, but operators ask for them by the names of their units. This table
// translates the questions and the answers of one data thread. Something that was removed is reported by its identity,
// because its name may belong to another unit.

import type { FullQuery, TrafficAnswer } from '#proxy/common/contract/reports/traffic.ts';
import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';

export class Identities {
  /** Both maps list only the units whose identity differs from their name. */
  private readonly byName = new Map<string, string>();
  private readonly names = new Map<string, string>();
  private readonly noteDeleted: (identity: string) => void;

  constructor(noteDeleted: (identity: string) => void) {
    this.noteDeleted = noteDeleted;
  }

  of(unit: string): string {
    return this.byName.get(unit) ?? unit;
  }

  /** Takes the new and the changed units of one change together, because they may exchange their identities. */
  update(units: readonly AnyUnit[]): void {
    const counted = units.filter(({ kind }) => kind === 'pipeline' || kind === 'upstream');
    const former = counted.flatMap(({ name }) => this.forget(name) ?? []);
    for (const unit of counted) {
      const identity = identityOf(unit);
      if (identity === unit.name) continue;
      this.byName.set(unit.name, identity);
      this.names.set(identity, unit.name);
    }
    for (const identity of former) if (!this.names.has(identity)) this.noteDeleted(identity);
  }

  remove(unit: string): void {
    const identity = this.forget(unit) ?? unit;
    if (!this.names.has(identity)) this.noteDeleted(identity);
  }

  async translate(query: FullQuery, answer: (query: FullQuery) => Promise<TrafficAnswer>): Promise<TrafficAnswer> {
    // An ID is the name of a unit, with an optional part after `#`.
    const counted = (ids: readonly string[]): string[] =>
      ids.map((id) => id.replace(/^[^#]+/, (unit) => this.of(unit)));
    const { names, under } = query;
    const found = await answer({ ...query, names: names && counted(names), under: under && counted(under) });
    const nameOf = (identity: string): string => this.names.get(identity) ?? identity;
    for (const row of found.rows) {
      Object.assign(row, { unit: nameOf(row.unit), pipeline: nameOf(row.pipeline) });
      for (const origin of row.rates) origin[0] = nameOf(origin[0]);
    }
    return found;
  }

  /** Returns the identity that the unit had. */
  private forget(unit: string): string | undefined {
    const identity = this.byName.get(unit);
    this.byName.delete(unit);
    if (identity !== undefined && this.names.get(identity) === unit) this.names.delete(identity);
    return identity;
  }
}
