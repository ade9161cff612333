// The metrics that a proxy-wasm module defines. Counters are events of the filter, and a histogram is two of them, for its count
// and its sum. The values that a module reads back are shared by the data threads.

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
  /** A one-element view of the metric's value. */
  readonly value: BigInt64Array;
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
    const metric = this.find(id);
    return metric === undefined ? undefined : Atomics.load(metric.value, 0);
  }

  increment(id: number, amount: bigint): number {
    const metric = this.find(id);
    if (metric === undefined) return status.notFound;
    if (amount < 0n && metric.type !== gauge) return status.badArgument;
    Atomics.add(metric.value, 0, amount);
    metric.add?.(Number(amount));
    metric.count?.();
    return status.ok;
  }

  /** Sets a gauge, and adds to the others. */
  record(id: number, value: bigint): number {
    const metric = this.find(id);
    if (metric?.type !== gauge) return this.increment(id, value);
    const former = Atomics.exchange(metric.value, 0, value);
    metric.add?.(Number(value - former));
    return status.ok;
  }

  /** A stream may end after its filter, whose values have then been freed. SDKs panic if a metric is missing. */
  private find(id: number): Metric | undefined {
    const metric = this.metrics[id - 1];
    return metric !== undefined && this.scope.lease.hasEnded ? { ...metric, value: new BigInt64Array(1) } : metric;
  }

  private valueOf(event: string): BigInt64Array {
    const shared = (key: string, slots: number): Int32Array => this.scope.shared(`metric ${key}`, slots);
    const cell = cellOf(event, shared);
    if (cell === null) return new BigInt64Array(1);
    // One more slot leaves room to align the values.
    const { buffer, byteOffset } = shared('values', maxEvents * 2 + 1);
    return new BigInt64Array(buffer, Math.ceil(byteOffset / 8) * 8 + cell * 8, 1);
  }
}
