// A pool of read buffers for bodies. Allocating 64 KiB per read triggers constant garbage collection (measured: half of the
// CPU time of a 64 KiB response). Buffers are therefore reused once the last receiver returns them (Body.recycle). Buffers
// that are not returned are garbage-collected.

/** Size of a buffer in bytes: room for a body of 64 KiB with its head. */
export const readBytes = 68 * 1024;

/** Node takes smaller buffers from its own pool. */
export const smallestSlab = 4 * 1024;

/** Maximum number of unused buffers of each size: 5.75 MiB per thread in all. */
const maxFree = 64;

/** The unused buffers of each of the `sizes`. */
const free: readonly [Slab[], Slab[], Slab[]] = [[], [], []];
const sizes = [2 * smallestSlab, 4 * smallestSlab, readBytes] as const;

export class Slab {
  readonly memory: Buffer;
  readonly sizeClass: 0 | 1 | 2;
  /** Number of chunks in use. */
  lent = 0;
  /** The buffer is being read into, or a part of it is kept for later. */
  busy = false;

  constructor(sizeClass: Slab['sizeClass']) {
    this.sizeClass = sizeClass;
    this.memory = Buffer.allocUnsafeSlow(sizes[sizeClass]);
  }
}

/** A receiver that keeps a chunk also keeps the rest of its buffer, so this takes the smallest buffer with room for `size` bytes. */
export function takeSlab(size = readBytes): Slab {
  const sizeClass = size <= sizes[0] ? 0 : size <= sizes[1] ? 1 : 2;
  const slab = free[sizeClass].pop() ?? new Slab(sizeClass);
  slab.lent = 0;
  slab.busy = true;
  return slab;
}

/** Called when the buffer is no longer in use. */
export function freeSlab(slab: Slab): void {
  if (free[slab.sizeClass].length < maxFree) free[slab.sizeClass].push(slab);
}
