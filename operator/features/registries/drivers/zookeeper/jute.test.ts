import { describe, expect, test } from 'vitest';
import { fc } from '#test/support/property.ts';
import { frameOf, FrameSplitter, JuteError, JuteReader, maxFrameBytes, type Field } from './jute.ts';

const bytes = fc.uint8Array({ maxLength: 64 }).map((array) => Buffer.from(array));
const field = fc.oneof(
  fc.integer(),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.string({ unit: 'binary' }),
  bytes,
);
const messages = fc.array(fc.array(field, { maxLength: 6 }), { maxLength: 6 });
const cuts = fc.array(fc.integer({ min: 0, max: 24 }), { maxLength: 60 });

function split(stream: Buffer, sizes: readonly number[]): Buffer[] {
  const splitter = new FrameSplitter();
  let offset = 0;
  return [...sizes, stream.length].flatMap((size) => splitter.push(stream.subarray(offset, (offset += size))));
}

function readLike(reader: JuteReader, model: Field): Field {
  if (typeof model === 'number') return reader.int();
  if (typeof model === 'bigint') return reader.long();
  return typeof model === 'string' ? reader.string() : reader.bytes();
}

/** What `run` throws besides a JuteError. */
function otherFault(run: () => void): unknown {
  try {
    run();
    return null;
  } catch (error) {
    return error instanceof JuteError ? null : error;
  }
}

describe("ZooKeeper's decoder", () => {
  test('reads what was written, however the stream is split', async () => {
    const property = fc.property(messages, cuts, (sent, sizes) => {
      const readers = split(Buffer.concat(sent.map((fields) => frameOf(...fields))), sizes).map(
        (f) => new JuteReader(f),
      );
      expect(readers.map((reader, i) => sent[i]?.map((model) => readLike(reader, model)))).toEqual(sent);
    });
    await fc.assert(property, { numRuns: 300 });
  });

  test('fails only with its own error on damaged streams', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 0x7f, 0x80, 0xfe, 0xff)), { maxLength: 4 });
    const reads = fc.array(fc.constantFrom('int', 'long', 'bytes', 'string', 'strings'), { maxLength: 8 });
    const property = fc.property(messages, damage, cuts, reads, (sent, changes, sizes, methods) => {
      const stream = Buffer.concat(sent.map((fields) => frameOf(...fields)));
      for (const [at, value] of changes) stream[at % Math.max(1, stream.length)] = value;
      const read = (): void => {
        for (const reader of split(stream, sizes).map((frame) => new JuteReader(frame))) {
          for (const method of methods) reader[method]();
        }
      };
      expect(otherFault(read)).toBeNull();
    });
    await fc.assert(property, { numRuns: 2000 });
  });

  test('refuses an oversized frame by its first four bytes', () => {
    expect(() => new FrameSplitter().push(frameOf(maxFrameBytes + 1).subarray(4))).toThrow(JuteError);
    expect(() => new FrameSplitter().push(Buffer.from('HTTP/1.1 400'))).toThrow('a message claims 1213486160 bytes');
  });

  test('reads null as empty, and does not trust the count of a list', () => {
    const reader = new JuteReader(frameOf(-1, -1, 2 ** 31 - 1, 'a').subarray(4));
    expect([reader.string(), reader.strings()]).toEqual(['', []]);
    expect(() => reader.strings()).toThrow(JuteError);
  });
});
