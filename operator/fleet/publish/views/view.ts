// The units that one audience may see, and their recent changes. The view is the closure of what the audience's
// listeners reach, maintained by reference counting. Nothing outside it is ever sent to a session of the view.
//
//   audience ──▶ listener ──▶ owner ──▶ rule ──▶ pipeline ──▶ upstream ──▶ endpoints (live)
//   audience of a runner ──▶ function
//   addresses that a sidecar asks for ──▶ their destinations (mesh-unit.ts)
//
// A unit is a member while it exists and is referenced, either by the audience (a listener) or by another member. Units
// form an acyclic graph (units.ts), so counting is exact. Every change of the closure is one step in a bounded history.
// A session whose position in the history is known gets the difference.
//
// Proxies with an older protocol have their own views, whose units omit the fields that those proxies do not know.

import { type CompiledUnit, hasEndpoints, listenerOf } from '#operator/compile/result.ts';
import { ViewVersion } from '#proxy/common/contract/units/hash.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { type AnyUnit, unitKinds } from '#proxy/common/contract/units/units.ts';
import { destinationUnit } from '#proxy/common/contract/units/names.ts';
import { History, type Changed } from './history.ts';
import { isRootFor, namesLiveUnit, outsideUnit, reducedUnit, type UnitStep, type UnitTables } from './known-unit.ts';

interface Member {
  /** The version whose references this view has counted, so that removal releases exactly those. */
  unit: AnyUnit;
  /** True for endpoints that have had a usable address since they were added. */
  readonly filled: boolean;
  /** See since(). */
  since: number;
}

export class View {
  readonly audiences: readonly string[];
  /** Sessions that use it. */
  users = 0;
  /** The last step with which some endpoints got their first addresses. */
  filledSeq = 0;
  private readonly tables: UnitTables;
  /** The protocol version whose fields the view's proxies know; null = all fields. */
  private readonly fields: number | null;
  /** Members that this view's proxies get in a reduced form, or that only exist in this view. */
  private readonly reduced = new Map<string, CompiledUnit>();
  /** Reference counts. To save memory, a member with exactly one reference has no entry. */
  private readonly counts = new Map<string, number>();
  private readonly members = new Map<string, Member>();
  private readonly roots = new Set<string>();
  /** The destinations that a sidecar has asked for, and whether it must learn that one does not exist. */
  private requested = new Map<string, boolean>();
  /** Owner → the listener that counted it. */
  private readonly attached = new Map<string, string>();
  /** The state before the current update, for each name that the update touched. */
  private readonly touched = new Map<string, Member | undefined>();
  /** Separate sums for live and versioned units, so that each unit is hashed once. */
  private readonly sums = { live: new ViewVersion(), versioned: new ViewVersion() };
  private readonly history = new History();

  constructor(audiences: readonly string[], tables: UnitTables, fields: number | null = null) {
    this.audiences = audiences;
    this.tables = tables;
    this.fields = fields;
    for (const root of tables.roots()) this.root(root.unit.name, root);
    this.commit();
  }

  /** Hash of the members that are not live. */
  get version(): string {
    return this.sums.versioned.toString();
  }

  /** The latest step. Incremented by every update that changes something. */
  get seq(): number {
    return this.history.last;
  }

  get size(): number {
    return this.members.size;
  }

  unit(name: string): CompiledUnit | undefined {
    return this.members.has(name) ? (this.reduced.get(name) ?? this.tables.units.get(name)) : undefined;
  }

  /** Hash of the specs that the unit comes from. */
  inputs(name: string): string | undefined {
    return this.members.has(name) ? this.tables.units.get(name)?.inputs : undefined;
  }

  has(name: string): boolean {
    return this.members.has(name);
  }

  names(): IterableIterator<string> {
    return this.members.keys();
  }

  /**
   * The step at which the unit got its content, or -1 if it is not a member. For endpoints it is the step of their first
   * addresses, because proxies do not acknowledge later ones.
   */
  since(name: string): number {
    return this.members.get(name)?.since ?? -1;
  }

  /** Names that changed after `seq`, or null if the history does not reach back that far. */
  changedAfter(seq: number): Changed | null {
    return this.history.after(seq);
  }

  /** The step after which the whole view, including live units, had this digest; null if it is not in the history. */
  stepOf(digest: string): number | null {
    return this.history.stepOf(digest);
  }

  differs(table: ReadonlyMap<string, string>): Changed {
    const versioned = new Set<string>();
    const live = new Set<string>();
    for (const [name, member] of this.members) {
      if (table.get(name) !== member.unit.hash) (unitKinds[member.unit.kind].live ? live : versioned).add(name);
    }
    for (const name of table.keys()) {
      if (!this.members.has(name)) (namesLiveUnit(name) ? live : versioned).add(name);
    }
    return { versioned, live };
  }

  /** Catches up with the shared tables, which already reflect `steps`. Returns whether anything changed. */
  update(steps: readonly UnitStep[]): boolean {
    for (const { name, before, after } of steps) {
      this.root(name, after);
      if (before?.unit.kind === 'owner' || after?.unit.kind === 'owner') this.attach(name);
      this.refresh(name, this.countOf(name));
    }
    return this.commit();
  }

  /** Replaces the addresses that the view's sidecar in `namespace` needs. Returns whether anything changed. */
  request(addresses: readonly string[], namespace: string): boolean {
    const before = this.requested;
    this.requested = new Map();
    for (const address of addresses) {
      this.requested.set(destinationUnit(address), true).set(destinationUnit(address, namespace), false);
    }
    for (const name of this.requested.keys()) if (!before.has(name)) this.count(name);
    for (const name of before.keys()) if (!this.requested.has(name)) this.uncount(name);
    return this.commit();
  }

  private root(name: string, known: CompiledUnit | undefined): void {
    const selected = known !== undefined && isRootFor(known.unit, this.audiences);
    if (selected === this.roots.has(name)) return;
    if (selected) {
      this.roots.add(name);
      this.count(name);
    } else {
      this.roots.delete(name);
      this.uncount(name);
    }
  }

  /** An owner is referenced by its listener while the listener is a member. */
  private attach(owner: string): void {
    const listener = listenerOf(this.tables.units.get(owner)?.unit);
    const wanted = listener !== null && this.members.has(listener) ? listener : undefined;
    const counted = this.attached.get(owner);
    if (wanted === counted) return;
    if (wanted === undefined) this.attached.delete(owner);
    else this.attached.set(owner, wanted);
    if (wanted !== undefined) this.count(owner);
    if (counted !== undefined) this.uncount(owner);
  }

  private countOf(name: string): number {
    return this.counts.get(name) ?? Number(this.members.has(name));
  }

  private count(name: string): void {
    const count = this.countOf(name) + 1;
    if (count === 1) this.refresh(name, count);
    else this.counts.set(name, count);
  }

  private uncount(name: string): void {
    const count = this.countOf(name) - 1;
    if (count <= 0) this.refresh(name, 0);
    else this.setCount(name, count, this.members.has(name));
  }

  private setCount(name: string, count: number, isMember: boolean): void {
    if (count === Number(isMember)) this.counts.delete(name);
    else this.counts.set(name, count);
  }

  /** Updates the membership of one name from its existence and its new reference count. */
  private refresh(name: string, count: number): void {
    const before = this.members.get(name);
    const unit = count > 0 ? this.formOf(name, this.tables.units.get(name)) : undefined;
    const wanted = unit !== undefined;
    this.setCount(name, count, wanted);
    if (!wanted) this.reduced.delete(name);
    if (!wanted && before === undefined) return;
    if (wanted && before?.unit.hash === unit.unit.hash) {
      // Lets go of the equal, older copy.
      before.unit = unit.unit;
      return;
    }
    if (!this.touched.has(name)) this.touched.set(name, before);
    if (wanted) {
      const filled = before?.filled === true || hasEndpoints(unit.unit);
      // The unit's own name is the key, so that the table keeps no second copy of the string.
      this.members.set(unit.unit.name, { unit: unit.unit, filled, since: 0 });
      // Count the new references before releasing the old ones, so that shared units never leave the view.
      for (const reference of unitReferences(unit.unit)) this.count(reference);
    } else {
      this.members.delete(name);
    }
    if (before !== undefined) for (const reference of unitReferences(before.unit)) this.uncount(reference);
    // `steps` covers the owners that changed themselves. This handles the rest.
    if (wanted !== (before !== undefined)) for (const owner of this.tables.ownersOf.get(name) ?? []) this.attach(owner);
  }

  /** The unit in the form that this view's proxies get. */
  private formOf(name: string, given: CompiledUnit | undefined): CompiledUnit | undefined {
    const whole = given ?? (this.requested.get(name) === true ? outsideUnit(name) : undefined);
    if (whole === undefined) return undefined;
    const unit = this.fields === null ? whole : reducedUnit(whole, this.fields);
    if (unit === given) this.reduced.delete(name);
    else this.reduced.set(name, unit);
    return unit;
  }

  private commit(): boolean {
    const versioned: string[] = [];
    const live: string[] = [];
    for (const [name, before] of this.touched) {
      const now = this.members.get(name);
      if (now?.unit.hash === before?.unit.hash) {
        if (now !== undefined && before !== undefined) now.since = before.since;
        continue;
      }
      const kind = (now ?? before)?.unit.kind;
      const isLive = kind !== undefined && unitKinds[kind].live;
      (isLive ? live : versioned).push(name);
      const sum = isLive ? this.sums.live : this.sums.versioned;
      if (before !== undefined) sum.remove(name, before.unit.hash);
      if (now !== undefined) sum.add(name, now.unit.hash);
      if (now !== undefined) now.since = before?.filled === true ? before.since : this.history.last + 1;
      if (now?.filled === true && before?.filled !== true) this.filledSeq = this.history.last + 1;
    }
    this.touched.clear();
    if (versioned.length + live.length === 0) return false;
    this.history.add({ versioned, live, digest: this.sums.versioned.with(this.sums.live).toString() });
    return true;
  }
}
