import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { PluginBodyBuffer } from './body-buffer.ts';

it('splices as a string would, and leaves the first chunk unchanged', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.array(fc.tuple(fc.nat(20), fc.nat(20), fc.string())), (first, edits) => {
      const [buffer, chunk] = [new PluginBodyBuffer(), Buffer.from(first)];
      let model = first;
      buffer.append(chunk);
      for (const [start, count, text] of edits) {
        buffer.splice(Math.min(start, model.length), Math.min(start + count, model.length), Buffer.from(text));
        model = model.slice(0, start) + text + model.slice(start + count);
      }
      expect([buffer.bytes.toString(), chunk.toString()]).toEqual([model, first]);
    }),
  );
});

it('reallocates only a few times for 4,000 chunks', () => {
  const buffer = new PluginBodyBuffer();
  const places = new Set<unknown>();
  for (let i = 0; i < 4000; i++) {
    buffer.append(Buffer.alloc(1000));
    places.add(buffer.bytes.buffer);
  }
  expect(places.size).toBeLessThan(15);
});
