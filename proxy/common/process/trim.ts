// Frees memory after a large piece of work, because V8 never collects the garbage of an idle process. Examples are
// startup (a proxy without data threads: 89 MB before, 76 MB after, 20 ms once) and loading ten thousand routes.

import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type MemoryUsage, residentBytes } from './container-memory.ts';
import { releaseFreedMemory } from './system-calls.ts';

const maxAttempts = 20;
let collect: unknown;

/** Blocks for about 20 ms, or half a second for a 150 MB heap. */
export function trimHeap(): void {
  collectGarbage({ type: 'major', flavor: 'last-resort' });
}

/**
 * For a data thread that has loaded its first units. After one forced collection, V8 shrinks the heap of a thread in every
 * pause of a few seconds. That also discards compiled code, so it is only worthwhile with thousands of routes.
 */
export function collectIfLarge(): void {
  if (getHeapStatistics().used_heap_size >= smallHeapBytes) collectGarbage({ type: 'major', flavor: 'regular' });
}

/**
 * Begins a full collection that runs in steps of a few milliseconds, so the thread keeps serving. V8 has no call for
 * that, but with this flag it begins one after a young collection.
 */
export function collectIncrementally(): void {
  setFlagsFromString('--stress-incremental-marking');
  collectYoung();
  setFlagsFromString('--no-stress-incremental-marking');
}

export function collectYoung(): void {
  collectGarbage({ type: 'minor' });
}

/** The thread's old generation and buffers, including garbage. */
export function lastingBytes(): number {
  const old = getHeapSpaceStatistics().filter(({ space_name: name }) => /^(old|large_object)_space$/.test(name));
  return old.reduce((sum, space) => sum + space.space_used_size, getHeapStatistics().external_memory);
}

/** A regular collection keeps the size of the heap, and takes half as long. */
function collectGarbage(options: { type: 'major'; flavor: 'regular' | 'last-resort' } | { type: 'minor' }): void {
  // The flag belongs to the process, so another thread may clear it between these steps.
  for (let attempt = 0; collect === undefined && attempt < maxAttempts; attempt++) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('globalThis.gc');
    setFlagsFromString('--no-expose-gc');
  }
  if (typeof collect === 'function') collect(options);
}

/** A larger heap is still being filled, and is trimmed after that. */
const smallHeapBytes = 64 * 1024 * 1024;

let isStartTrimmed = false;

/** Not for data threads: one that is trimmed while it warms up stays slower. */
export function trimAfterStart(): void {
  setTimeout(trimStartNow, 1000).unref();
}

/** Does the work of trimAfterStart() ahead of its timer. */
export function trimStartNow(): void {
  if (!isStartTrimmed && getHeapStatistics().used_heap_size < smallHeapBytes) trimHeap();
  isStartTrimmed = true;
}

/** The number of objects or units in a change that makes the pause worthwhile. */
const large = 1000;
const lookMs = 2000;
/** Fraction of one core, over all threads. Below it the process has no work that the pause would delay. */
const restingShare = 0.2;
/** A process that never becomes idle is trimmed after this many checks. */
const maxChecks = 30;
let watch: NodeJS.Timeout | null = null;

/**
 * Call with the size of every change. The heap is trimmed once the process is idle after the last large one, unless
 * `expectsWork` says that it is only waiting for more.
 */
export function trimAfter(size: number, trim: () => void = trimHeap, expectsWork = () => false): void {
  if (size < large) return releaseAfterMany(size);
  if (watch !== null) clearInterval(watch);
  let before = process.cpuUsage();
  let looks = 0;
  const looking = setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    looks++;
    if ((user + system > restingShare * lookMs * 1000 || expectsWork()) && looks < maxChecks) return;
    clearInterval(looking);
    trim();
    releaseFreedMemory();
  }, lookMs).unref();
  watch = looking;
}

/** Collects garbage at once after a large change. The collection blocks, so the thread must not be serving clients. */
export function trimIfLarge(size: number): void {
  if (size < large) return;
  trimHeap();
  releaseFreedMemory();
  isStartTrimmed = true;
}

let smallChangesSize = 0;

/**
 * Many small changes leave as much freed memory behind as one large change. That memory is returned to the system at
 * once, because doing so needs no garbage collection.
 */
function releaseAfterMany(size: number): void {
  smallChangesSize += size;
  if (smallChangesSize < large) return;
  smallChangesSize = 0;
  releaseFreedMemory();
}

const restMs = 10_000;
/** Fraction of one core. */
const idleShare = 0.02;
const worthwhileBytes = 8 * 1024 * 1024;

/**
 * Trims the heap when the process has grown and has become idle again. Traffic grows the young generation, and V8 only
 * shrinks it during a collection, which may not happen for hours in an idle process. The resident size decides, because
 * V8's compilers leave freed memory in the allocator even if the heap has hardly grown.
 */
export function trimAtRest(trim: () => void = trimHeap, usedBytes = residentBytes): Disposable {
  let before = process.cpuUsage();
  let smallest = usedBytes();
  const watch = setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    const size = usedBytes();
    smallest = Math.min(smallest, size);
    if (user + system > idleShare * restMs * 1000 || size - smallest < worthwhileBytes) return;
    trim();
    releaseFreedMemory();
    smallest = usedBytes();
  }, restMs).unref();
  return { [Symbol.dispose]: () => clearInterval(watch) };
}

/** From this share of the memory limit, freed memory is returned at each look, before anything is refused for lack of it. */
const tightShare = 0.7;

/**
 * Returns the memory that a burst has left behind in the allocator. This needs no garbage collection, and when the main
 * thread does it, the data threads keep serving.
 */
export class FreedMemory {
  private readonly readMemory: () => MemoryUsage;
  private smallest = Number.POSITIVE_INFINITY;
  private releasedAt = 0;

  constructor(readMemory: () => MemoryUsage) {
    this.readMemory = readMemory;
  }

  /** Call about once a second. Returns the usage afterwards. */
  release(now: number, releaseAll = releaseFreedMemory): MemoryUsage {
    const { used, limit } = this.readMemory();
    this.smallest = Math.min(this.smallest, used);
    const hasGrown = used - this.smallest > 4 * worthwhileBytes;
    if (used < limit * tightShare && !(hasGrown && now - this.releasedAt >= restMs)) return { used, limit };
    this.releasedAt = now;
    releaseAll();
    return this.readMemory();
  }
}
