// Isolated: it measures the buffers of the process, and a garbage collection would free those of other test files.

import { expect, it } from 'vitest';
import { discard } from './discard.ts';
import type { Memory } from './engine.ts';

const { WebAssembly } = globalThis as unknown as {
  readonly WebAssembly: { readonly Memory: new (pages: { initial: number }) => Memory };
};

it('makes V8 count a discarded memory, so that it is collected soon', () => {
  const memory = new WebAssembly.Memory({ initial: 512 });
  const before = process.memoryUsage().arrayBuffers;
  discard(memory);
  expect(process.memoryUsage().arrayBuffers - before).toBeGreaterThan(memory.buffer.byteLength / 2);
});
