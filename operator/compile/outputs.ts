// The tables of all units and findings, and the deltas between their states.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { endpointsToHoldBack, type WaitingEdits } from './emptied-endpoints.ts';
import { type Output, sameUnit } from './engine/emit.ts';
import type { CellChange } from './engine/graph.ts';
import type { CompiledUnit, CompileDelta } from './result.ts';
import { changedHostClaims } from './tenancy/holders.ts';
import { unreadChanges } from './unread.ts';

/** Collects the cells' outputs into two tables and reports what changed in them. */
export function createOutputs() {
  const units = new Map<string, CompiledUnit>();
  const diagnostics = new Map<string, readonly Diagnostic[]>();
  /**
   * The previous versions of the units that the last update changed, with undefined for an added unit. The map is null
   * after an update that started without units, such as the first.
   */
  let replaced: Map<string, CompiledUnit | undefined> | null = null;
  /** The compiled version of each endpoints unit that `units` has in another version: one that went ahead, or a former one. */
  const overtaken = new Map<string, CompiledUnit>();

  /** Writes to the table, and returns the units that differ from their previous versions, sorted by name. */
  const write = (upserts: Iterable<CompiledUnit>, removes: Iterable<string>): CompiledUnit[] => {
    replaced = units.size === 0 ? null : new Map();
    for (const name of removes) {
      replaced?.set(name, units.get(name));
      units.delete(name);
    }
    const changed: CompiledUnit[] = [];
    for (const unit of upserts) {
      const { name } = unit.unit;
      const former = units.get(name);
      if (former !== undefined && sameUnit(former, unit)) continue;
      replaced?.set(name, former);
      units.set(name, unit);
      changed.push(unit);
    }
    return changed.toSorted((a, b) => (a.unit.name < b.unit.name ? -1 : 1));
  };
  /** Puts newer endpoints into `upserts`. They only replace units that exist, and never add one. */
  const replaceWith = (newer: readonly CompiledUnit[], upserts: Map<string, CompiledUnit>): void => {
    for (const unit of newer) {
      const { name } = unit.unit;
      const compiled = overtaken.get(name) ?? upserts.get(name) ?? units.get(name);
      if (compiled === undefined) continue;
      overtaken.set(name, compiled);
      upserts.set(name, unit);
    }
  };
  /** Takes the endpoints that must wait for an edit out of `upserts`. The next update offers them again. */
  const withhold = (upserts: Map<string, CompiledUnit>, edits: WaitingEdits): void => {
    for (const emptied of endpointsToHoldBack(upserts.values(), units, edits)) {
      const { name } = emptied.unit;
      if (!overtaken.has(name)) overtaken.set(name, emptied);
      upserts.delete(name);
    }
  };

  return {
    units,
    formerUnit(name: string): CompiledUnit | undefined {
      if (replaced === null) return undefined;
      return replaced.has(name) ? replaced.get(name) : units.get(name);
    },
    diagnostics,
    overtake(newer: readonly CompiledUnit[], edits: WaitingEdits): CompileDelta {
      const upserts = new Map<string, CompiledUnit>();
      replaceWith(newer, upserts);
      withhold(upserts, edits);
      return { upserts: write(upserts.values(), []), removes: [], diagnostics: new Map() };
    },
    /** `newer`: the endpoints with the EndpointSlices that the graph does not have yet. */
    take(changes: readonly CellChange[], newer: readonly CompiledUnit[], edits: WaitingEdits): CompileDelta {
      const upserts = new Map<string, CompiledUnit>();
      const removes = new Set<string>();
      const found = new Map<string, readonly Diagnostic[]>();
      const idle = new Map<string, boolean>();
      const facts = new Map<string, object | null>();
      for (const { key, before, after } of changes) {
        if (!isOutput(before) && !isOutput(after)) continue;
        for (const { unit } of isOutput(before) ? before.units : []) removes.add(unit.name);
        for (const unit of isOutput(after) ? after.units : []) upserts.set(unit.unit.name, unit);
        const now = isOutput(after) ? after.diagnostics : [];
        if (!sameValue(now, diagnostics.get(key) ?? [])) found.set(key, now);
        if (isIdle(before) !== isIdle(after)) idle.set(key, isIdle(after));
        if (!sameValue(factsOf(before), factsOf(after))) facts.set(key, factsOf(after));
      }
      for (const name of removes) if (upserts.has(name)) removes.delete(name);
      // The graph reports no change for a withheld unit, or for one whose EndpointSlice was held back after a bug.
      for (const [name, unit] of overtaken) if (!upserts.has(name) && !removes.has(name)) upserts.set(name, unit);
      overtaken.clear();
      const remaining = newer.filter(({ unit }) => !removes.has(unit.name));
      replaceWith(remaining, upserts);
      withhold(upserts, edits);
      for (const [key, now] of found) {
        if (now.length === 0) diagnostics.delete(key);
        else diagnostics.set(key, now);
      }
      const hostClaims = changedHostClaims(changes);
      return {
        upserts: write(upserts.values(), removes),
        removes: [...removes].toSorted(),
        diagnostics: found,
        ...(idle.size > 0 && { idle }),
        ...(facts.size > 0 && { facts }),
        ...(hostClaims.size > 0 && { hostClaims }),
        ...unreadChanges(changes),
      };
    },
  };
}

function isIdle(value: unknown): boolean {
  return isOutput(value) && value.idle === true;
}

function factsOf(value: unknown): object | null {
  return isOutput(value) ? (value.facts ?? null) : null;
}

export function isOutput(value: unknown): value is Output {
  return typeof value === 'object' && value !== null && 'units' in value && 'diagnostics' in value;
}
