// Prepares a change in the main thread before the data threads see it: determines where its listeners bind, resolves
// its names, and assigns counter slots to its units.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import { inTurns } from '#proxy/common/primitives/collections.ts';
import type { Rejection, UnitChange, WireUnit } from '#proxy/common/contract/messages.ts';
import type { SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import type { Resolver } from '#proxy/common/primitives/net/resolver.ts';
import { contain, unitOwner } from '#proxy/common/process/contain.ts';
import type { Addresses } from './addresses.ts';
import type { FilterEvents } from './metrics/filter-events.ts';
import { namesOfUnit, type NamesInUse } from './names.ts';
import { OtherListeners } from './other-listeners.ts';
import { familyOf, labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { SharedMemory } from '#proxy/runtime/threads/shared-memory.ts';
import type { BindAddress, PrepareStep, ResolvedNames, SharedBlock } from '#proxy/runtime/threads/thread-messages.ts';
import { isRejection, readUnit, reject } from '#proxy/runtime/worker/read-unit.ts';
import { resultWithin, type Timer } from '#proxy/common/process/clock.ts';
import { acceptedOf } from './unit-table.ts';

export interface PlanDeps {
  readonly addresses: Addresses;
  readonly names: NamesInUse;
  readonly resolver: Resolver;
  readonly series: SeriesTable;
  readonly events: FilterEvents;
  readonly memory: SharedMemory;
  readonly timer: Timer;
}

export interface UpdatePlan {
  readonly change: UnitChange;
  /** Units that need not be offered to the threads. */
  readonly rejected: readonly Rejection[];
  readonly step: (thread: number) => PrepareStep;
}

/** A name that resolves more slowly is delivered later. Until then its upstream has no endpoint. */
const resolveTimeoutMs = 300;

export async function planChange(change: UnitChange, deps: PlanDeps): Promise<UpdatePlan> {
  const addresses: Record<string, BindAddress> = {};
  const shared: SharedBlock[] = [];
  const rejected: Rejection[] = [];
  const others = new OtherListeners();
  const failed = (unit: WireUnit): Rejection =>
    reject(
      unit,
      'BuildFailed',
      '',
      "the proxy hit an internal error; report this bug with the stack from the proxy's log",
    );
  /** Runs a step for each unit that is not rejected yet, and rejects the units for which a bug throws. */
  const forEachOffered = (step: (unit: WireUnit) => void, units = offeredUnits()): void => {
    for (const unit of units)
      contain(
        unitOwner(unit),
        () => step(unit),
        () => void rejected.push(failed(unit)),
      );
  };
  const offeredUnits = (): readonly WireUnit[] =>
    acceptedOf(change.upserts, new Map(rejected.map((rejection) => [rejection.unit, rejection])));

  for (const unit of change.upserts) {
    if (unit.kind !== 'listener') continue;
    const place = await contain(
      unitOwner(unit),
      () => placeOf(unit, deps.addresses, others),
      () => failed(unit),
    );
    if ('diagnostics' in place) {
      rejected.push(place);
      continue;
    }
    addresses[unit.name] = place;
    shared.push(deps.memory.addListener(unit.name));
  }
  const names = new Set<string>();
  forEachOffered((unit) => namesOfUnit(unit).forEach((name) => names.add(name)));
  const [resolved] = await Promise.all([resolveNames(names, deps), deps.events.load(offeredUnits())]);
  const series: Record<string, number> = {};
  // Namespaces take turns, so that a new proxy has metrics for the small ones even if a large one exceeds --max-series.
  const byNamespace = inTurns(offeredUnits(), ({ origins }) => origins[0]?.namespace ?? '');
  forEachOffered((unit) => {
    // Identities can pass from one unit to another, so `events` keeps track of their slots.
    const family = identityOf(unit) === unit.name ? familyOf(unit) : null;
    const slot = family === null ? null : deps.series.assign(unit.name, family, labelOf(unit));
    if (slot !== null) series[unit.name] = slot;
    Object.assign(series, deps.events.assign([unit]));
  }, byNamespace);
  const offered = { ...change, upserts: offeredUnits() };
  return {
    change,
    rejected,
    step: (thread) => ({
      change: offered,
      // Read when the step is sent, because earlier updates went to threads that did not need them yet.
      resolved: resolved(),
      shared: [...deps.memory.newPages(thread), ...shared],
      series,
      addresses,
    }),
  };
}

async function placeOf(wire: WireUnit, addresses: Addresses, others: OtherListeners): Promise<BindAddress | Rejection> {
  const unit = readUnit(wire);
  if (isRejection(unit)) return unit;
  // The kind was already checked; this narrows the type.
  if (unit.kind !== 'listener') throw new Error('not a listener');
  return addresses.claim(unit, others);
}

/** Waits for new names; the returned function gives the addresses of all of `names`. */
async function resolveNames(names: ReadonlySet<string>, deps: PlanDeps): Promise<() => ResolvedNames> {
  if (names.size === 0) return () => ({});
  if (!deps.names.hasAll(names)) {
    await resultWithin(resolveTimeoutMs, deps.resolver.use(new Set([...deps.names.all(), ...names])), deps.timer);
  }
  return () => {
    const known = deps.resolver.current();
    return Object.fromEntries(
      [...names].filter((name) => Object.hasOwn(known, name)).map((name) => [name, known[name] ?? []]),
    );
  };
}
