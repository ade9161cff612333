// All compiled units, and the views derived from them. Passes each CompileDelta to every view, so the cost depends on
// the size of the delta and not on the number of units. A view is created when the first session needs it. A few unused
// views are kept for a while, because proxies reconnect.
//
// Views are defined in view.ts. This file only keeps the tables that they share.

import { type CompiledUnit, type CompileDelta, listenerOf } from '#operator/compile/result.ts';
import { protocolVersion } from '#proxy/common/contract/messages.ts';
import { fieldsKnownTo } from '#proxy/common/contract/units/older-units.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { UnitStep, UnitTables } from './known-unit.ts';
import { View } from './view.ts';
import { type UnitChanges, UnreadMarks } from './unread-marks.ts';

const idleViews = 8;
const rootKinds: ReadonlySet<string> = new Set(['listener', 'broker', 'function', 'challenge', 'stamps']);

export class Views {
  readonly marks = new UnreadMarks();
  private readonly units = new Map<string, CompiledUnit>();
  /** Listener → the owners attached to it. */
  private readonly ownersOf = new Map<string, Set<string>>();
  private readonly rootNames = new Set<string>();
  /** In order of last use, so that the first without sessions is the one to drop. */
  private readonly views = new Map<string, View>();
  private readonly tables: UnitTables;

  constructor() {
    this.tables = {
      units: this.units,
      ownersOf: this.ownersOf,
      roots: () => this.rootUnits(),
    };
  }

  /** The view for these audiences and this minor protocol version. The caller counts itself in `view.users`. */
  of(audiences: readonly string[], minor: number = protocolVersion.minor): View {
    const wanted = [...new Set(audiences)].toSorted();
    const fields = fieldsKnownTo(minor);
    const key = JSON.stringify([fields, ...wanted]);
    const view = this.views.get(key) ?? new View(wanted, this.tables, fields);
    this.views.delete(key);
    this.views.set(key, view);
    this.dropIdle();
    return view;
  }

  /** Returns the views that changed. A view that hits a bug is half-changed, so it is dropped and passed to `onBroken`. */
  update(result: CompileDelta, onBroken?: (view: View) => void): View[] {
    const delta = this.marks.apply(result, this.units);
    // There is no view at the initial compile, where a step for every unit would only raise the peak of memory.
    if (this.views.size === 0) {
      for (const name of delta.removes) this.index(this.units.get(name), undefined);
      for (const compiled of delta.upserts) this.index(this.units.get(compiled.unit.name), compiled);
      return [];
    }
    const steps = this.take(delta);
    return [...this.views].flatMap(([key, view]) => {
      const drop = (): View[] => {
        this.views.delete(key);
        onBroken?.(view);
        return [];
      };
      return contain({ work: 'feature', view: key }, () => (view.update(steps) ? [view] : []), drop);
    });
  }

  /** Every unit, for debug pages. */
  all(): IterableIterator<CompiledUnit> {
    return this.units.values();
  }

  find(name: string): CompiledUnit | undefined {
    return this.units.get(name);
  }

  list(): IterableIterator<View> {
    return this.views.values();
  }

  /** Removals go first, so a name that is both removed and upserted in one delta exists afterwards. */
  private take(delta: UnitChanges): UnitStep[] {
    const steps = new Map<string, UnitStep>();
    const step = (name: string, after: CompiledUnit | undefined): void => {
      const before = this.units.get(name);
      const first = steps.get(name);
      steps.set(name, { name, before: first === undefined ? before : first.before, after });
      this.index(before, after);
    };
    for (const name of delta.removes) if (this.units.has(name)) step(name, undefined);
    for (const compiled of delta.upserts) step(compiled.unit.name, compiled);
    return [...steps.values()];
  }

  private index(before: CompiledUnit | undefined, after: CompiledUnit | undefined): void {
    const left = listenerOf(before?.unit);
    const joined = listenerOf(after?.unit);
    if (before !== undefined) {
      this.units.delete(before.unit.name);
      this.rootNames.delete(before.unit.name);
      if (left !== null) this.ownersOf.get(left)?.delete(before.unit.name);
    }
    if (after !== undefined) {
      this.units.set(after.unit.name, after);
      const { kind, content } = after.unit;
      if (rootKinds.has(kind) || (kind === 'mesh' && content.type === 'pod')) this.rootNames.add(after.unit.name);
      if (joined !== null) {
        const owners = this.ownersOf.get(joined);
        if (owners === undefined) this.ownersOf.set(joined, new Set([after.unit.name]));
        else owners.add(after.unit.name);
      }
    }
    if (left !== null && this.ownersOf.get(left)?.size === 0) this.ownersOf.delete(left);
  }

  private *rootUnits(): Iterable<CompiledUnit> {
    for (const name of this.rootNames) {
      const root = this.units.get(name);
      if (root !== undefined) yield root;
    }
  }

  private dropIdle(): void {
    const idle = [...this.views].filter(([, view]) => view.users === 0);
    // The last entry is the view that is being returned.
    for (const [key] of idle.slice(0, Math.max(0, idle.length - 1 - idleViews))) this.views.delete(key);
  }
}
