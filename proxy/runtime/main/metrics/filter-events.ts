// Assigns a slot in the counter table to each filter and upstream that counts events, and to each unit that is counted by
// an identity other than its name. Frees the slot when no unit uses it.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import { eventSeries, meterSeries } from '#proxy/common/contract/filter-schema.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { countingFields, upstreamEvents, upstreamEventSeries } from '#proxy/common/contract/reports/upstream-events.ts';
import { filterMetrics, loadedFilters, loadFilters, mayCountEvents } from '#proxy/filters/index.ts';
import { labelText } from '#proxy/common/process/metrics/exposition.ts';
import type { Family, SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import type { EventFamily, SeriesFamily } from '#proxy/common/process/metrics/series-text.ts';
import { familyOf, identityLabelOf } from '#proxy/telemetry/metrics/series-names.ts';

/** One object for each kind in use, because the table tells families apart by identity. */
const families = new Map<string, EventFamily>();

const meterFamilies = new Map<string, SeriesFamily>(
  [...filterMetrics].map(([kind, metrics]) => [kind, { ...metrics, bytes: false }]),
);

export const filterFamilies: readonly SeriesFamily[] = [...meterFamilies.values()];

export class FilterEvents {
  private readonly table: SeriesTable;
  /** Unit → names in the table. */
  private readonly byUnit = new Map<string, ReadonlySet<string>>();
  /** The number of units that use each name. Pipelines that call the same function share a name. */
  private readonly users = new Map<string, number>();
  /** The series that a unit has asked for or given up during the current change. They may be unused after it. */
  private readonly touched = new Set<string>();
  private readonly countersOf: (unit: WireUnit) => readonly Counters[];

  /** `more` returns additional slots that a unit needs for as long as it exists. */
  constructor(table: SeriesTable, more?: (unit: WireUnit) => readonly Counters[]) {
    this.table = table;
    this.countersOf = (unit) => [...identityCounters(unit), ...countersOf(unit), ...(more?.(unit) ?? none)];
  }

  /** Loads the schemas that `assign` needs. The data threads report a kind that cannot be loaded. */
  async load(units: readonly WireUnit[]): Promise<void> {
    await loadFilters(units.flatMap((unit) => countingFiltersOf(unit).map(({ kind = '' }) => kind)));
  }

  /** Name → slot, for the threads. */
  assign(units: readonly WireUnit[]): Record<string, number> {
    const slots: Record<string, number> = {};
    for (const unit of units) {
      for (const { series, family, labels } of this.countersOf(unit)) {
        const slot = this.table.assign(series, family, labels);
        if (slot !== null) slots[series] = slot;
        this.touched.add(series);
      }
    }
    return slots;
  }

  /** Records the outcome of a change. */
  settle(accepted: readonly WireUnit[], removes: readonly string[]): void {
    for (const unit of accepted) {
      const counters = this.countersOf(unit);
      this.replace(unit.name, counters.length === 0 ? noSeries : new Set(counters.map(({ series }) => series)));
    }
    for (const name of removes) this.replace(name, noSeries);
  }

  /** Ends a change. Until then, a name that one unit has given up may still be taken by another. */
  removeUnused(): void {
    for (const series of this.touched) if (!this.users.has(series)) this.table.remove(series);
    this.touched.clear();
  }

  private replace(unit: string, series: ReadonlySet<string>): void {
    for (const name of series) this.users.set(name, (this.users.get(name) ?? 0) + 1);
    for (const former of this.byUnit.get(unit) ?? noSeries) this.leave(former);
    if (series.size === 0) this.byUnit.delete(unit);
    else this.byUnit.set(unit, series);
  }

  private leave(series: string): void {
    const left = (this.users.get(series) ?? 1) - 1;
    if (left > 0) {
      this.users.set(series, left);
      return;
    }
    this.users.delete(series);
    this.touched.add(series);
  }
}

const noSeries: ReadonlySet<string> = new Set();

export interface Counters {
  readonly series: string;
  readonly family: Family;
  /** In the form that `SeriesTable.assign()` expects. */
  readonly labels: string;
}

interface ConfiguredFilter {
  readonly name?: string;
  readonly kind?: string;
  readonly spec?: Readonly<Record<string, unknown>> | null;
}

const upstreamFamily: EventFamily = { events: upstreamEvents, of: 'upstream' };
const none: readonly Counters[] = [];

function identityCounters(unit: WireUnit): readonly Counters[] {
  const [family, series] = [familyOf(unit), identityOf(unit)];
  return family === null || series === unit.name ? none : [{ series, family, labels: identityLabelOf(unit) }];
}

/** The content has not been validated yet: the data threads do that. */
function countersOf(unit: WireUnit): readonly Counters[] {
  if (unit.kind !== 'upstream' && unit.kind !== 'pipeline') return none;
  const content = (unit.content ?? {}) as Readonly<Record<string, unknown>>;
  if (unit.kind === 'upstream' && countingFields.some((field) => content[field] !== undefined)) {
    return [
      {
        series: upstreamEventSeries(identityOf(unit)),
        family: upstreamFamily,
        labels: labelText({ upstream: identityLabelOf(unit) }),
      },
    ];
  }
  return countingFiltersOf(unit).flatMap(({ name = '', kind = '', spec }): readonly Counters[] => {
    const metered = meterFamilies.get(kind);
    if (metered !== undefined) {
      const label = `${unit.origins[0]?.namespace ?? unit.name}/${String(spec?.[metered.label])}`;
      return [{ series: meterSeries(kind, label), family: metered, labels: label }];
    }
    const schema = loadedFilters.get(kind)?.schema;
    if (schema === undefined || (schema.events === undefined && schema.runsModule !== true)) return none;
    const family = families.get(kind) ?? { events: schema.events ?? [] };
    families.set(kind, family);
    return [
      {
        series: eventSeries(identityOf(unit), name, kind),
        family,
        labels: labelText({ pipeline: identityLabelOf(unit), filter: name, kind }),
      },
    ];
  });
}

function countingFiltersOf(unit: WireUnit): readonly ConfiguredFilter[] {
  return filtersOf(unit).filter(({ kind = '', spec }) => mayCountEvents(kind, spec ?? {}));
}

export function filtersOf({ kind, content }: WireUnit): readonly ConfiguredFilter[] {
  const { filters } = (content ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'pipeline' && Array.isArray(filters) ? (filters as readonly ConfiguredFilter[]) : [];
}
