// Which pipelines and upstreams the units of a data thread refer to. The slot of a pipeline or upstream exists for as long
// as its unit exists or is referred to.
//
// The operator removes the pipelines of a closed route, for example while a Secret is missing. The counters of their limits
// must outlast that. So a closed route keeps its former references, and a removed unit keeps its counters and its own
// references until its slot is freed.

import { unitReferences } from '#proxy/common/contract/units/references.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import type { CounterLease } from '#proxy/common/process/counter-lease.ts';
import type { Pipelines } from './pipelines.ts';
import type { Upstreams } from './upstreams.ts';

interface SlotNames {
  readonly to: 'pipeline' | 'upstream';
  readonly names: readonly string[];
}

const noSlots: SlotNames = { to: 'pipeline', names: [] };
/** The most former references that a unit keeps for each closed path. A path has up to 16 attached pipelines on each side. */
const keptPerPath = 40;

export class UnitReferences {
  private readonly slots: { readonly pipeline: Pipelines['slots']; readonly upstream: Upstreams['slots'] };
  /** By the name of the referring unit. Units without references are not listed. */
  private readonly references = new Map<string, SlotNames>();
  /** The number of paths without a pipeline, for each rule that has some. */
  private readonly closedPaths = new Map<string, number>();
  /** By the name of a removed unit whose slot is still referred to. */
  private readonly keptLeases = new Map<string, readonly CounterLease[]>();

  constructor(pipelines: Pipelines, upstreams: Upstreams) {
    this.slots = { pipeline: pipelines.slots, upstream: upstreams.slots };
  }

  /** Adds the references of the units that a change has committed, and releases those of their previous versions. */
  add(units: readonly AnyUnit[]): void {
    for (const { kind, name, content } of units) {
      const closed = kind === 'rule' ? content.paths.filter(({ pipeline }) => pipeline === null).length : 0;
      if (closed > 0) this.closedPaths.set(name, closed);
      else this.closedPaths.delete(name);
    }
    const replaced = units.flatMap((unit) => {
      const former = this.references.get(unit.name);
      const used = this.withFormer(unit, slotsOf(unit), former ?? noSlots);
      this.slots[used.to].add(used.names);
      if (used.names.length > 0) this.references.set(unit.name, used);
      else this.references.delete(unit.name);
      this.releaseLeases(unit.name);
      return former ?? [];
    });
    for (const former of replaced) this.release(former);
  }

  /** Frees the slots that were only created for a unit which was not committed. */
  discard(unit: AnyUnit): void {
    this.sweep(slotsOf(unit).names);
  }

  /** `removeUnit` takes the unit out of its slot. */
  remove(name: string, removeUnit: () => void): void {
    const filters = this.slots.pipeline.find(name)?.current?.filters ?? [];
    const all = [
      ...filters.flatMap(({ lease, buildLease }) => [lease, buildLease]),
      this.slots.upstream.find(name)?.rate?.lease,
    ];
    const leases = all.flatMap((lease) => lease?.retain() ?? []);
    if (leases.length > 0) this.keptLeases.set(name, leases);
    this.closedPaths.delete(name);
    removeUnit();
    this.sweep([name]);
  }

  /** An owner refers to the pipelines of its GlobalFilter, and is closed by way of its rules. */
  private withFormer(unit: AnyUnit, used: SlotNames, former: SlotNames): SlotNames {
    if (this.closedPaths.size === 0) return used;
    const rules = unit.kind === 'owner' ? unit.content.rules : [unit.name];
    const closed = rules.reduce((sum, rule) => sum + (this.closedPaths.get(rule) ?? 0), 0);
    const current = new Set(used.names);
    const kept = former.names.filter((name) => !current.has(name)).slice(0, closed * keptPerPath);
    return kept.length === 0 ? used : { to: used.to, names: [...used.names, ...kept] };
  }

  private release({ to, names }: SlotNames): void {
    this.slots[to].remove(names);
    this.sweep(names);
  }

  /** Frees what is left of those units that neither exist nor are referred to. */
  private sweep(names: readonly string[]): void {
    const { pipeline, upstream } = this.slots;
    pipeline.sweep(names, (slot) => slot.current !== null);
    upstream.sweep(names, (slot) => slot.current !== null);
    for (const name of names) {
      if ((pipeline.find(name) ?? upstream.find(name)) !== null) continue;
      this.releaseLeases(name);
      const own = this.references.get(name);
      this.references.delete(name);
      if (own !== undefined) this.release(own);
    }
  }

  private releaseLeases(name: string): void {
    for (const lease of this.keptLeases.get(name) ?? []) lease.release();
    this.keptLeases.delete(name);
  }
}

function slotsOf(unit: AnyUnit): SlotNames {
  const { kind } = unit;
  if (kind === 'rule' || kind === 'broker') return { to: 'pipeline', names: unitReferences(unit).slice() };
  if (kind === 'pipeline') {
    return { to: 'upstream', names: unit.content.filters.flatMap(({ upstreams }) => Object.values(upstreams)) };
  }
  if (kind !== 'owner') return noSlots;
  const { before, after } = unit.content;
  if (before === null && after === null) return noSlots;
  return { to: 'pipeline', names: [before, after].filter((name) => name !== null) };
}
