// What the threads of a proxy know about each other's requests to servers. Four tables are indexed by the hash of a key. A
// collision costs an additional request or a wait, never a wrong response.
//
//   leases       which thread is fetching the key, and whether others wait for it
//   uncacheable  keys whose last response could not be shared, so that waiting for the next one is useless
//   changes      counts purges and invalidations, so that a response that was under way meanwhile is not stored
//   failures     when a fetch last failed or was overdue, so that a sick server is not asked for every request

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { type CacheMemory, flightCount } from './memory.ts';

/** A lease is one word: the tag of the key, the flag `awaited`, and the thread. */
const threadMask = 0x3ff;
const awaited = 0x400;
const tagMask = ~(threadMask | awaited);
/** A flag beside the tag in `failures`: the fetch has outlasted `maxWait`, but may still succeed. */
const overdue = 1;

export interface PendingFetch {
  readonly at: number;
  readonly tag: number;
}

export function flightOf(key: string): PendingFetch {
  const digest = sha256(key);
  return { at: digest.readUInt32LE(0) % flightCount, tag: digest.readInt32LE(4) & tagMask || tagMask };
}

export class PendingFetches {
  private readonly memory: CacheMemory;
  private readonly thread: number;
  private readonly waiting = new Map<number, Set<() => void>>();

  constructor(memory: CacheMemory, thread: number) {
    this.memory = memory;
    this.thread = thread;
  }

  /** After `acquired`, the caller must call release() once. `collision`: another key occupies the slot. */
  acquire({ at, tag }: PendingFetch): 'acquired' | 'taken' | 'collision' {
    const lease = Atomics.compareExchange(this.memory.leases, at, 0, tag | this.thread);
    if (lease === 0) return 'acquired';
    return (lease & tagMask) === tag ? 'taken' : 'collision';
  }

  release({ at }: Pick<PendingFetch, 'at'>): void {
    Atomics.store(this.memory.leases, at, 0);
    Atomics.notify(this.memory.leases, at);
  }

  isTaken({ at, tag }: PendingFetch): boolean {
    return (Atomics.load(this.memory.leases, at) & tagMask) === tag;
  }

  isAwaited({ at }: PendingFetch): boolean {
    return (Atomics.load(this.memory.leases, at) & awaited) !== 0;
  }

  /** Calls `wake` asynchronously on release of the lease or timeout. Returns a function that cancels. */
  wait({ at }: PendingFetch, timeoutMs: number, wake: () => void): () => void {
    const group = this.waiting.get(at) ?? new Set();
    group.add(wake);
    if (!this.waiting.has(at)) {
      this.waiting.set(at, group);
      void this.released(at, timeoutMs).then(() => {
        this.waiting.delete(at);
        for (const member of group) member();
      });
    }
    return () => void group.delete(wake);
  }

  isUncacheable({ at, tag }: PendingFetch): boolean {
    return Atomics.load(this.memory.uncacheable, at) === tag;
  }

  setUncacheable({ at, tag }: PendingFetch, isUncacheable: boolean): void {
    if (isUncacheable) Atomics.store(this.memory.uncacheable, at, tag);
    else Atomics.compareExchange(this.memory.uncacheable, at, tag, 0);
  }

  /** Milliseconds since the last fetch failed or was overdue; infinite if that fetch succeeded. */
  sinceFailure({ at, tag }: PendingFetch, now: number): number {
    const { failures } = this.memory;
    if ((Atomics.load(failures, 2 * at) & tagMask) !== tag) return Number.POSITIVE_INFINITY;
    // The time wraps around at 32 bits, and another thread may have read a slightly later one.
    return Math.abs((now - Atomics.load(failures, 2 * at + 1)) | 0);
  }

  noteFailure({ at, tag }: PendingFetch, now: number): void {
    Atomics.store(this.memory.failures, 2 * at + 1, now);
    Atomics.store(this.memory.failures, 2 * at, tag);
  }

  noteOverdue(flight: PendingFetch, now: number): void {
    this.noteFailure(this.hasFailed(flight) ? flight : { at: flight.at, tag: flight.tag | overdue }, now);
  }

  /** Whether a fetch has failed since the last success. An overdue fetch does not count. */
  hasFailed({ at, tag }: PendingFetch): boolean {
    return Atomics.load(this.memory.failures, 2 * at) === tag;
  }

  noteSuccess({ at, tag }: PendingFetch): void {
    Atomics.compareExchange(this.memory.failures, 2 * at, tag, 0);
    Atomics.compareExchange(this.memory.failures, 2 * at, tag | overdue, 0);
  }

  noteChange(key: string): void {
    Atomics.add(this.memory.changes, flightOf(key).at, 1);
  }

  /** The returned function checks whether one of the keys has changed since this call. */
  watch(keys: readonly string[]): () => boolean {
    const places = keys.map((key) => flightOf(key).at);
    const count = (): number => places.reduce((sum, at) => sum + Atomics.load(this.memory.changes, at), 0);
    const before = count();
    return () => count() !== before;
  }

  forgetThread(thread: number): void {
    for (let at = 0; at < flightCount; at++) {
      const lease = Atomics.load(this.memory.leases, at);
      if (lease !== 0 && (lease & threadMask) === thread) this.release({ at });
    }
  }

  private async released(at: number, timeoutMs: number): Promise<void> {
    const { leases } = this.memory;
    const lease = Atomics.load(leases, at);
    if (lease === 0) return;
    Atomics.compareExchange(leases, at, lease, lease | awaited);
    await Atomics.waitAsync(leases, at, lease | awaited, timeoutMs).value;
  }
}
