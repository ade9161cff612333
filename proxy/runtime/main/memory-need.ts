// Estimates the memory that a proxy needs for its routes, by the formula of docs/operations/sizing.md, and warns when that
// comes near the container's limit. The estimate precedes each change, so the log has it even if the kernel then kills
// the process. It refuses nothing, because routes that get no requests need less.

import type { UnitChange } from '#proxy/common/contract/messages.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { verdictBytes, verdictCacheKey } from '#proxy/filters/forward-auth/verdict-memory.ts';
import { knownCustomersKey, roomLimits } from '#proxy/filters/waiting-room/limits.ts';
import type { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import { shortMemoryShare } from '#proxy/runtime/worker/pressure-watch.ts';
import type { CacheManager } from '#proxy/toolkit/cache/store/manager.ts';
import type { PackedUnits } from './packed-units.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** In bytes. The figures include the garbage that V8 allows under load. */
const mainThread = { base: 50 * mebibyte, perRoute: 8 * kibibyte };
const dataThread = { base: 70 * mebibyte, perRoute: 18 * kibibyte };
/** A main thread that serves requests itself saves the code and heap of a worker. */
const servingMainThread = { ...dataThread, base: 30 * mebibyte };
/** Idle connections to servers and the statistics of endpoints. Both are bounded, so only the first routes add to them. */
const traffic = { perRoute: 15 * kibibyte, maxRoutes: 1000 };
/** The figures were measured with Ingresses that have one path, their own Service, and two ports. */
const unitsPerRoute = 7;
/** The warning is repeated when the estimate has grown by this factor. */
const repeatFactor = 1.1;

/** The memory that only some configurations use. */
export interface OptionalMemory {
  readonly arena: Pick<SharedArena, 'openedTableBytes' | 'isLeased'>;
  readonly cache: Pick<CacheManager, 'copyBytes'>;
}

export class MemoryNeed {
  /** Null until the data threads have started. */
  optional: OptionalMemory | null = null;
  private readonly threads: number;
  private readonly readMemory: () => { readonly limit: number };
  private readonly log: Log;
  private units = 0;
  private warnedAtBytes = 0;

  /** `readMemory` returns the container's current limit in bytes; Infinity = none. */
  constructor(threads: number, readMemory: () => { readonly limit: number }, log: Log) {
    this.threads = threads;
    this.readMemory = readMemory;
    this.log = log;
  }

  /**
   * The bytes of memory that the proxy is estimated to need for its latest configuration. The estimate leaves out client
   * connections, the statistics of busy routes and cached responses.
   */
  get bytes(): number {
    const { units, threads, optional } = this;
    return routeBytes(units, threads) + (optional === null ? 0 : optionalBytes(optional, threads));
  }

  /** Call before the data threads build the change. */
  expect({ upserts, removes }: UnitChange, running: Pick<PackedUnits, 'size' | 'has'>): void {
    const added = upserts.filter(({ name }) => !running.has(name)).length;
    this.units = running.size + added - removes.filter((name) => running.has(name)).length;
    this.warnNearLimit();
  }

  /** Call again after the change, because only the built filters show which optional memory they use. */
  warnNearLimit(): void {
    const { units, threads, bytes } = this;
    const { limit } = this.readMemory();
    if (bytes <= limit * shortMemoryShare || bytes < this.warnedAtBytes * repeatFactor) return;
    this.warnedAtBytes = bytes;
    const raise = `raise the memory limit above ${inMebibytes(bytes / shortMemoryShare)} MiB`;
    const remedy = `${raise}${threads > 1 ? ', or lower --threads' : ''}; \`easegress docs sizing\` has the formula`;
    this.log.warn(
      { units, threads, neededMiB: inMebibytes(bytes), limitMiB: inMebibytes(limit), remedy },
      'routes and threads may outgrow the memory limit under load',
    );
  }
}

function routeBytes(units: number, threads: number): number {
  const routes = units / unitsPerRoute;
  const bytesOf = ({ base, perRoute }: typeof mainThread): number => base + routes * perRoute;
  const trafficBytes = Math.min(routes, traffic.maxRoutes) * traffic.perRoute;
  const threadBytes = bytesOf(threads === 0 ? servingMainThread : dataThread) + trafficBytes;
  return Math.round(bytesOf(mainThread) + Math.max(1, threads) * threadBytes);
}

function optionalBytes({ arena, cache }: OptionalMemory, threads: number): number {
  const verdicts = arena.isLeased(verdictCacheKey, 1) ? verdictBytes.admissions + verdictBytes.refusals : 0;
  const customers = arena.isLeased(knownCustomersKey, 1) ? roomLimits.knownBytes : 0;
  return arena.openedTableBytes + Math.max(1, threads) * (cache.copyBytes + verdicts + customers);
}

function inMebibytes(bytes: number): number {
  return Math.ceil(bytes / mebibyte);
}
