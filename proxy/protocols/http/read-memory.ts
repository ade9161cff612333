// A pool of read buffers for bodies. Allocating 64 KiB per read triggers constant garbage collection (measured: half of the
// CPU time of a 64 KiB response). Buffers are therefore reused once the last receiver returns them (Body.recycle). Buffers
// that are not returned are garbage-collected.

/** Size of a buffer in bytes: room for a body of 64 KiB with its head. */
export const readBytes = 68 * 1024;

/** Maximum number of unused buffers: 4.25 MiB per thread. */
const maxFree = 64;

const free: Slab[] = [];

export class Slab {
  readonly memory: Buffer = Buffer.allocUnsafeSlow(readBytes);
  /** Number of chunks in use. */
  lent = 0;
  /** The buffer is being read into, or a part of it is kept for later. */
  busy = false;
}

export function takeSlab(): Slab {
  const slab = free.pop() ?? new Slab();
  slab.lent = 0;
  slab.busy = true;
  return slab;
}

/** Called when the buffer is no longer in use. */
export function freeSlab(slab: Slab): void {
  if (free.length < maxFree) free.push(slab);
}
