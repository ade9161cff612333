import { describe, expect, it } from 'vitest';
import { frameOf, FrameReader } from './frames.ts';

function masked(first: number, payload: Buffer): Buffer {
  const mask = [1, 2, 3, 4];
  const head = Buffer.from(
    frameOf(0, [payload]).subarray(0, payload.length < 126 ? 2 : payload.length < 65_536 ? 4 : 10),
  );
  head.writeUInt8(first, 0);
  head.writeUInt8(head.readUInt8(1) | 0x80, 1);
  return Buffer.concat([head, Buffer.from(mask), payload.map((byte, at) => byte ^ (mask[at % 4] ?? 0))]);
}

function read(bytes: Buffer, step: number) {
  const data: Buffer[] = [];
  const events: string[] = [];
  const reader = new FrameReader({
    data: (part) => data.push(part),
    ping: (payload) => events.push(`ping ${payload.toString()}`),
    close: (code) => events.push(`close ${code}`),
  });
  for (let at = 0; at < bytes.length; at += step) reader.read(bytes.subarray(at, at + step));
  return { data: Buffer.concat(data).toString(), events };
}

describe('FrameReader', () => {
  const x = Buffer.from('x');

  it.each([1, 7, 100_000])('reads fragments of all lengths around a ping, %i bytes at a time', (step) => {
    const [a, b, c] = ['hello', 'abc'.repeat(100), 'defgh'.repeat(14_000)] as const;
    const frames = [
      masked(0x02, Buffer.from(a)),
      masked(0x89, x),
      masked(0x00, Buffer.alloc(0)),
      masked(0x80, Buffer.from(b)),
      masked(0x82, Buffer.from(c)),
      masked(0x88, Buffer.alloc(0)),
      masked(0x82, x),
    ];
    expect(read(Buffer.concat(frames), step)).toEqual({ data: a + b + c, events: ['ping x', 'close 1000'] });
  });

  it.each([
    ['text', masked(0x81, x), 1003],
    ['a frame without a mask', frameOf(2, [x]), 1002],
    ['a reserved bit', masked(0xc2, x), 1002],
    ['a continuation of nothing', masked(0x80, x), 1002],
    ['a long ping', masked(0x89, Buffer.alloc(126)), 1002],
    ['an unknown opcode', masked(0x8b, x), 1002],
  ])('closes for %s', (_, frame, code) => {
    expect(read(frame, 3)).toEqual({ data: '', events: [`close ${code}`] });
  });
});
