// Sets up the space for buffered request bodies: its size and shared counters in the main thread, and each data thread's
// access to them.

import { statfs, statfsSync, type StatsFs } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { AddressSlots, createAddressTable } from '#proxy/listeners/address-slots.ts';
import {
  type BlockCounts,
  bodyBufferLimits,
  BodySpace,
  type BodySpaceDeps,
  bufferOutcomes,
} from '#proxy/upstream/buffering/body-space.ts';

export interface BodyBufferSettings {
  /** `` or absent selects the system's folder for temporary files. */
  readonly bodyBufferDir?: string;
  /** Bytes; 0 or absent selects the default. */
  readonly bodyBufferSize?: number;
}

/** This object is copied to the data threads. Its arrays are in shared memory, so all threads see the same values. */
export interface SharedBodyBuffer {
  readonly folder: string;
  /** True if the capacity follows the free space of the disk, because no size is configured. */
  readonly followsDisk: boolean;
  /** The only element is the size of the space in bytes. The main thread writes it. */
  readonly capacity: Float64Array;
  /** The number of blocks in use, in a table of the kind that proxy/listeners/address-slots.ts defines. */
  readonly blocks: SharedArrayBuffer;
  /** One counter for each of `bufferOutcomes`. */
  readonly outcomes: Uint32Array;
}

const { blockBytes, clientShare, namespaceShare, usualBytes } = bodyBufferLimits;

const measureDiskMs = 10_000;

export function createBodyBuffer(settings: BodyBufferSettings, threads: number): SharedBodyBuffer {
  const shared = {
    folder: settings.bodyBufferDir || tmpdir(),
    followsDisk: !settings.bodyBufferSize,
    capacity: new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)),
    blocks: createAddressTable(threads),
    outcomes: new Uint32Array(new SharedArrayBuffer(bufferOutcomes.length * Uint32Array.BYTES_PER_ELEMENT)),
  };
  shared.capacity[0] = settings.bodyBufferSize || usualBytes;
  try {
    if (shared.followsDisk) fitToDisk(shared, statfsSync(shared.folder));
  } catch {
    // If the folder cannot be used, the reason is logged when the first large body is written.
  }
  return shared;
}

/** Keeps measuring the disk. Otherwise a proxy that started on a full disk would refuse uploads until its restart. */
export function followFreeSpace(shared: SharedBodyBuffer): Disposable {
  // Calls to a disk that does not respond must not pile up in Node's thread pool.
  let isMeasuring = false;
  const timer = setInterval(() => {
    if (!shared.followsDisk || isMeasuring) return;
    isMeasuring = true;
    statfs(shared.folder, (error, disk) => {
      isMeasuring = false;
      if (error === null) fitToDisk(shared, disk);
    });
  }, measureDiskMs).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Bodies may use half of the space that would be free without them. */
function fitToDisk(shared: SharedBodyBuffer, { blocks, bavail, bsize }: StatsFs): void {
  // File systems such as /proc report no size. The capacity then stays, so that a failed write is not mistaken for a
  // full disk.
  if (blocks === 0) return;
  shared.capacity[0] = Math.min(usualBytes, Math.floor((bavail * bsize + usedBytes(shared)) / 2));
}

function usedBytes({ blocks }: SharedBodyBuffer): number {
  return new AddressSlots(0, blocks, 0, 'all').count('') * blockBytes;
}

export function openBodySpace(
  shared: SharedBodyBuffer,
  thread: number,
  deps: Pick<BodySpaceDeps, 'log' | 'now' | 'timer'>,
): BodySpace {
  const countsOf = (scope: string, share: number): BlockCounts => {
    const slots = new AddressSlots(0, shared.blocks, thread, scope);
    const resized = (): AddressSlots => {
      slots.setMax(Math.floor(((shared.capacity[0] ?? 0) * share) / blockBytes));
      return slots;
    };
    return {
      hasRoom: (key, blocks) => resized().hasRoom(key, blocks),
      take: (key, blocks) => resized().take(key, blocks),
      leave: (key, blocks) => slots.leave(key, blocks),
    };
  };
  return new BodySpace({
    ...deps,
    folder: shared.folder,
    counts: {
      all: countsOf('all', 1),
      namespace: countsOf('namespace', namespaceShare),
      client: countsOf('client', clientShare),
    },
    count: (outcome) => void Atomics.add(shared.outcomes, bufferOutcomes.indexOf(outcome), 1),
  });
}

export function registerBodyBufferMetrics(metrics: Metrics, shared: SharedBodyBuffer): void {
  const { capacity, outcomes } = shared;
  metrics.gauge({ name: 'easegress_body_buffer_bytes', help: 'Disk space that buffered request bodies use.' }, () =>
    usedBytes(shared),
  );
  metrics.gauge(
    { name: 'easegress_body_buffer_capacity_bytes', help: 'Disk space that buffered request bodies may use.' },
    () => capacity[0] ?? 0,
  );
  metrics.counter(
    {
      name: 'easegress_body_buffer_requests_total',
      help: 'Request bodies too large for memory: stored in a file, or streamed or refused for lack of space.',
    },
    () => bufferOutcomes.map((outcome, index) => [{ outcome }, Atomics.load(outcomes, index)]),
  );
}
