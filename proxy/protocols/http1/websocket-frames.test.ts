import { describe, expect, it } from 'vitest';
import { FrameFollower } from './websocket-frames.ts';

interface Frame {
  readonly opcode: number;
  readonly length: number;
  readonly masked?: boolean;
  readonly more?: boolean;
}

/** Every payload byte is 0x88, which looks like a Close frame to a parser that has lost its position. */
function frameBytes({ opcode, length, masked = false, more = false }: Frame): Buffer {
  const mask = masked ? 0x80 : 0;
  const head = [(more ? 0 : 0x80) | opcode];
  if (length < 126) head.push(mask | length);
  else if (length < 65_536) head.push(mask | 126, length >> 8, length & 255);
  else head.push(mask | 127, 0, 0, 0, 0, 0, (length >> 16) & 255, (length >> 8) & 255, length & 255);
  if (masked) head.push(1, 2, 3, 4);
  return Buffer.concat([Buffer.from(head), Buffer.alloc(length, 0x88)]);
}

/** The offsets at which frames end when the bytes arrive in pieces of `size`. */
function ends(bytes: Buffer, size: number): number[] {
  const follower = new FrameFollower();
  const found: number[] = [];
  for (let from = 0; from < bytes.length; from += size) {
    const piece = bytes.subarray(from, from + size);
    for (let at = 0; at < piece.length;) {
      at = follower.next(piece, at);
      if (follower.between) found.push(from + at);
    }
  }
  return found;
}

const frames: readonly Frame[] = [
  { opcode: 1, length: 5 },
  { opcode: 9, length: 0 },
  { opcode: 2, length: 125, masked: true },
  { opcode: 2, length: 126, more: true },
  { opcode: 0, length: 0, masked: true },
  { opcode: 0, length: 300, masked: true },
  { opcode: 2, length: 65_536 },
  { opcode: 2, length: 70_000, masked: true },
];

describe('the frames of a WebSocket', () => {
  it.each([1, 2, 3, 7, 64, 1000, 1 << 20])('are tracked in pieces of %i bytes', (size) => {
    const parts = frames.map(frameBytes);
    let sum = 0;
    const expected = parts.map((part) => (sum += part.length));
    expect(ends(Buffer.concat(parts), size)).toEqual(expected);
  });

  it('signal a Close frame once it has begun, and not before', () => {
    const follower = new FrameFollower();
    const text = frameBytes({ opcode: 1, length: 200 });
    follower.next(text, 0);
    expect([follower.between, follower.closing]).toEqual([true, false]);
    follower.next(Buffer.of(0x88), 0);
    expect([follower.between, follower.closing]).toEqual([false, true]);
  });

  it('are no longer tracked after an impossible length, so nothing later is mistaken for a boundary', () => {
    const follower = new FrameFollower();
    const bytes = Buffer.concat([Buffer.of(0x82, 127, 0xff, 0, 0, 0, 0, 0, 0, 0), Buffer.alloc(64)]);
    expect(follower.next(bytes, 0)).toBe(bytes.length);
    expect(follower.next(frameBytes({ opcode: 1, length: 1 }), 0)).toBe(3);
    expect(follower.between).toBe(false);
  });
});
