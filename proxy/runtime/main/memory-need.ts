// Estimates the memory that a proxy needs for its routes, by the formula of docs/operations/sizing.md, and warns when that
// comes near the container's limit. The estimate precedes each change, so the log has it even if the kernel then kills
// the process. It refuses nothing, because routes that get no requests need less.

import type { UnitChange } from '#proxy/common/contract/messages.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { shortMemoryShare } from '#proxy/runtime/worker/pressure-watch.ts';
import type { PackedUnits } from './packed-units.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** In bytes. The figures include the garbage that V8 allows under load. */
const mainThread = { base: 60 * mebibyte, perRoute: 8 * kibibyte };
const dataThread = { base: 70 * mebibyte, perRoute: 18 * kibibyte };
/** A main thread that serves requests itself saves the code and heap of a worker. */
const servingMainThread = { ...dataThread, base: 30 * mebibyte };
/** The figures were measured with Ingresses that have one path, their own Service, and two ports. */
const unitsPerRoute = 7;
/** The warning is repeated when the estimate has grown by this factor. */
const repeatFactor = 1.1;

export class MemoryNeed {
  /** The estimate for the latest change, without connections, statistics and the cache. */
  bytes: number;
  private readonly threads: number;
  private readonly readMemory: () => { readonly limit: number };
  private readonly log: Log;
  private warnedAtBytes = 0;

  /** `readMemory` returns the container's current limit in bytes; Infinity = none. */
  constructor(threads: number, readMemory: () => { readonly limit: number }, log: Log) {
    this.threads = threads;
    this.readMemory = readMemory;
    this.log = log;
    this.bytes = neededBytes(0, threads);
  }

  /** Call before the data threads build the change. */
  expect({ upserts, removes }: UnitChange, running: Pick<PackedUnits, 'size' | 'has'>): void {
    const added = upserts.filter(({ name }) => !running.has(name)).length;
    const units = running.size + added - removes.filter((name) => running.has(name)).length;
    const { threads } = this;
    const { limit } = this.readMemory();
    this.bytes = neededBytes(units, threads);
    if (this.bytes <= limit * shortMemoryShare || this.bytes < this.warnedAtBytes * repeatFactor) return;
    this.warnedAtBytes = this.bytes;
    const inMebibytes = (bytes: number): number => Math.ceil(bytes / mebibyte);
    const raise = `raise the memory limit above ${inMebibytes(this.bytes / shortMemoryShare)} MiB`;
    const remedy = `${raise}${threads > 1 ? ', or lower --threads' : ''}; \`easegress docs sizing\` has the formula`;
    this.log.warn(
      { units, threads, neededMiB: inMebibytes(this.bytes), limitMiB: inMebibytes(limit), remedy },
      'routes and threads may outgrow the memory limit under load',
    );
  }
}

function neededBytes(units: number, threads: number): number {
  const bytesOf = ({ base, perRoute }: typeof mainThread): number => base + (units / unitsPerRoute) * perRoute;
  return Math.round(bytesOf(mainThread) + (threads === 0 ? bytesOf(servingMainThread) : threads * bytesOf(dataThread)));
}
