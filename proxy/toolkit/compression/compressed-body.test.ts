import { setImmediate as nextTurn } from 'node:timers/promises';
import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { noBody } from '#proxy/protocols/exchange/body-relay.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { fc } from '#test/support/property.ts';
import { CompressedBody } from './compressed-body.ts';

const decoders = { gzip: gunzipSync, br: brotliDecompressSync, zstd: zstdDecompressSync };
const text = Buffer.from(Array.from({ length: 30_000 }, (_, i) => `row ${(i * i) % 977};`).join(''));
const size = fc.oneof(fc.integer({ min: 1, max: 9000 }), fc.constantFrom(8192, 131_072, 140_000));
const step = fc.oneof(size, fc.constantFrom('turn', 'turn', 'pause', 'resume'));

describe.each(['gzip', 'br', 'zstd'] as const)('a body compressed with %s', (coding) => {
  it('decodes to its source, however it is split and paused', async () => {
    const property = fc.property(fc.array(step, { maxLength: 16, size: 'max' }), async (steps) => {
      // The source overwrites each buffer that it gets back.
      const body = new CompressedBody({ ...noBody, recycle: (data) => data.fill(0) }, coding, 1);
      const sent: Buffer[] = [];
      const received: Buffer[] = [];
      const ended = new Promise((end, error) => body.start({ chunk: (data) => received.push(data), end, error }));
      for (const [index, each] of steps.entries()) {
        if (each === 'turn') await nextTurn();
        else if (typeof each === 'string') body[each]();
        else {
          const data = text.subarray(index, index + each);
          sent.push(data);
          body.chunk(Buffer.from(data));
        }
      }
      body.end(null);
      body.resume();
      await ended;
      expect(decoders[coding](Buffer.concat(received)).equals(Buffer.concat(sent))).toBe(true);
      expect(memoryBudget.bodies).toBe(0);
    });
    await fc.assert(property);
  });

  it('pauses a source that is faster than the encoder, and frees its memory when it is cancelled', () => {
    const calls: string[] = [];
    const source = { ...noBody, pause: () => calls.push('pause'), cancel: () => calls.push('cancel') };
    const body = new CompressedBody(source, coding, 1);
    body.start({ chunk() {}, end() {}, error() {} });
    body.chunk(text);
    expect(memoryBudget.bodies).toBe(text.length);
    body.cancel(null);
    expect([calls, memoryBudget.bodies]).toEqual([['pause', 'cancel'], 0]);
  });
});
