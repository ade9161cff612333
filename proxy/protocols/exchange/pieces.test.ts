import { describe, expect, it } from 'vitest';
import { Pieces } from './pieces.ts';

const read = (size: number): Buffer => Buffer.allocUnsafeSlow(size).fill('x');

/** Bytes of memory that a queue keeps from being freed. */
function kept(queue: readonly Buffer[]): number {
  let bytes = 0;
  for (const memory of new Set(queue.map(({ buffer }) => buffer))) bytes += memory.byteLength;
  return bytes;
}

describe('queued pieces', () => {
  it.each([1, 100, 1023, 1024, 2049, 5000, 15_000, 16_384])(
    'do not retain their read buffers if they have %i bytes each',
    (size) => {
      const queue: Buffer[] = [];
      const pieces = new Pieces();
      let bytes = 0;
      for (let i = 0; i < 200; i++) {
        pieces.add(queue, read(65_536).subarray(100, 100 + size));
        bytes += size;
      }
      expect(queue.reduce((sum, { length }) => sum + length, 0)).toBe(bytes);
      expect(kept(queue)).toBeLessThanOrEqual(4 * bytes + 4096);
    },
  );

  it('are coalesced if they have one byte each', () => {
    const queue: Buffer[] = [];
    const pieces = new Pieces();
    for (let i = 0; i < 10_000; i++) pieces.add(queue, read(1));
    expect(queue.length).toBe(3);
  });

  it('keep their order and their bytes, whatever is dequeued in between', () => {
    const queue: Buffer[] = [];
    const pieces = new Pieces();
    let sent = '';
    let got = '';
    for (let i = 0; i < 500; i++) {
      const text = String(i).repeat(1 + ((i * 37) % 900));
      sent += text;
      pieces.add(queue, Buffer.concat([Buffer.from(text), read(i % 3 === 0 ? 1 : 20_000)]).subarray(0, text.length));
      if (i % 7 === 0) got += String(queue.shift());
    }
    expect(got + queue.join('')).toBe(sent);
  });

  it('are not copied if they are large', () => {
    const queue: Buffer[] = [];
    const data = read(16_384);
    expect(new Pieces().add(queue, data)).toBe(false);
    expect(queue[0]).toBe(data);
  });
});
