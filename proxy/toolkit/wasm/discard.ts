// Only a full collection frees the memory of an instance, and V8 does not count that memory when it schedules one: 200 instances
// of 10 MB stayed until the process had grown by 2 GB. It does count buffers. So each discarded memory gets a buffer of its size,
// whose pages are never touched, until it is collected.

import type { Memory } from './engine.ts';

const ballast = new FinalizationRegistry<Buffer>(() => {});

export function discard(memory: Memory): void {
  ballast.register(memory, Buffer.allocUnsafeSlow(memory.buffer.byteLength));
}
