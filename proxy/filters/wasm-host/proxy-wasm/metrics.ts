// The metrics that a proxy-wasm module defines. Counters are events of the filter, and a histogram is two of them, for its count
// and its sum. The values that a module reads back are shared by the data threads.

import { type Counters, privateCounters } from '#proxy/common/process/counter-lease.ts';
import { gaugeMark } from '#proxy/common/process/metrics/series-text.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { cellOf, maxEvents } from '#proxy/pipeline/own-events.ts';
import { ModuleLog } from '../module-log.ts';
import { wasmHostSchema } from '../schema.ts';
import { status } from './abi.ts';

const [gauge, histogram] = [1, 2];
const maxDefined = 10_000;

interface Metric {
  readonly type: number;
  /** Returns a one-element view of the metric's value. */
  readonly value: () => BigInt64Array;
  readonly add: ((amount: number) => void) | null;
  readonly count: (() => void) | null;
}

export class PluginMetrics {
  private readonly scope: FilterScope;
  private readonly log: ModuleLog;
  private readonly ids = new Map<string, number>();
  private readonly metrics: Metric[] = [];

  constructor(scope: FilterScope, log: ModuleLog) {
    this.scope = scope;
    this.log = log;
  }

  define(type: number, name: string): number {
    const event = type === gauge ? gaugeMark + name : type === histogram ? `${name}_sum` : name;
    const known = this.ids.get(event);
    if (known !== undefined) return known;
    if (this.ids.size >= maxDefined) throw new Error(`it defines more than ${maxDefined} metrics`);
    // A name must not add to the events of the filter itself.
    const add = this.scope.counter(wasmHostSchema.events?.includes(event) === true ? `module_${event}` : event);
    if (add === null) this.log.line(2, `the metric ${name} is not exported, because the module has too many`);
    const count = type === histogram ? this.scope.counter(`${name}_count`) : null;
    const id = this.metrics.push({ type, add, count, value: this.valueOf(event) });
    this.ids.set(event, id);
    return id;
  }

  get(id: number): bigint | undefined {
    const metric = this.metrics[id - 1];
    return metric === undefined ? undefined : Atomics.load(metric.value(), 0);
  }

  increment(id: number, amount: bigint): number {
    const metric = this.metrics[id - 1];
    if (metric === undefined) return status.notFound;
    if (amount < 0n && metric.type !== gauge) return status.badArgument;
    Atomics.add(metric.value(), 0, amount);
    metric.add?.(Number(amount));
    metric.count?.();
    return status.ok;
  }

  /** Sets a gauge, and adds to the others. */
  record(id: number, value: bigint): number {
    const metric = this.metrics[id - 1];
    if (metric?.type !== gauge) return this.increment(id, value);
    const former = Atomics.exchange(metric.value(), 0, value);
    metric.add?.(Number(value - former));
    return status.ok;
  }

  private valueOf(event: string): Metric['value'] {
    const shared = (key: string, slots: number): Counters => this.scope.shared(`metric ${key}`, slots);
    const cell = cellOf(event, shared);
    const values = cell === null ? privateCounters(2) : shared('values', maxEvents * 2);
    return () => new BigInt64Array(values.words.buffer, values.words.byteOffset + (cell ?? 0) * 8, 1);
  }
}
