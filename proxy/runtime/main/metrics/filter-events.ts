// Assigns a slot in the counter table to each filter and upstream that counts events, and frees it when they are
// removed.

import { eventSeries, meterSeries } from '#proxy/common/contract/filter-schema.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { countingFields, upstreamEvents, upstreamEventSeries } from '#proxy/common/contract/reports/upstream-events.ts';
import { filterMetrics, loadedFilters, loadFilters } from '#proxy/filters/index.ts';
import { labelText } from '#proxy/common/process/metrics/exposition.ts';
import type { Family, SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import type { EventFamily, SeriesFamily } from '#proxy/common/process/metrics/series-text.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';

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
  private readonly countersOf: (unit: WireUnit) => readonly Counters[];

  /** `more` returns additional slots that a unit needs for as long as it exists. */
  constructor(table: SeriesTable, more?: (unit: WireUnit) => readonly Counters[]) {
    this.table = table;
    this.countersOf = more === undefined ? countersOf : (unit) => [...countersOf(unit), ...more(unit)];
  }

  /** Loads the schemas that `assign` needs. The data threads report a kind that cannot be loaded. */
  async load(units: readonly WireUnit[]): Promise<void> {
    await loadFilters(units.flatMap((unit) => filtersOf(unit).map(({ kind = '' }) => kind)));
  }

  /** Name → slot, for the threads. */
  assign(units: readonly WireUnit[]): Record<string, number> {
    const slots: Record<string, number> = {};
    for (const unit of units) {
      for (const { series, family, labels } of this.countersOf(unit)) {
        const slot = this.table.assign(series, family, labels);
        if (slot !== null) slots[series] = slot;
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
    this.table.remove(series);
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

/** The content has not been validated yet: the data threads do that. */
function countersOf(unit: WireUnit): readonly Counters[] {
  if (unit.kind !== 'upstream' && unit.kind !== 'pipeline') return none;
  const content = (unit.content ?? {}) as Readonly<Record<string, unknown>>;
  if (unit.kind === 'upstream' && countingFields.some((field) => content[field] !== undefined)) {
    return [
      {
        series: upstreamEventSeries(unit.name),
        family: upstreamFamily,
        labels: labelText({ upstream: labelOf(unit) }),
      },
    ];
  }
  return filtersOf(unit).flatMap(({ name = '', kind = '', spec }): readonly Counters[] => {
    const metered = meterFamilies.get(kind);
    if (metered !== undefined) {
      const label = `${unit.origins[0]?.namespace ?? unit.name}/${String(spec?.[metered.label])}`;
      return [{ series: meterSeries(kind, label), family: metered, labels: label }];
    }
    const schema = loadedFilters.get(kind)?.schema;
    if (schema === undefined || (schema.events === undefined && schema.runsModule !== true)) return none;
    if (schema.counts?.(spec ?? {}) === false) return none;
    const family = families.get(kind) ?? { events: schema.events ?? [] };
    families.set(kind, family);
    return [
      {
        series: eventSeries(unit.name, name, kind),
        family,
        labels: labelText({ pipeline: labelOf(unit), filter: name, kind }),
      },
    ];
  });
}

function filtersOf({ kind, content }: WireUnit): readonly ConfiguredFilter[] {
  const { filters } = (content ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'pipeline' && Array.isArray(filters) ? (filters as readonly ConfiguredFilter[]) : [];
}
