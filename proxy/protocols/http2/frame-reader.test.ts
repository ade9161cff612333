import { describe, expect, it } from 'vitest';
import { frame } from '#test/support/clients/http2-peer.ts';
import { frameEvent, FrameReader } from './frame-reader.ts';
import { HeadCollector } from './fields/head-collector.ts';

/** The bytes of memory that the buffers held by `owner` keep from being freed. */
function kept(owner: object): number {
  const held = Object.values(owner)
    .flat()
    .filter((each) => each instanceof Buffer);
  return [...new Set(held.map(({ buffer }) => buffer))].reduce((sum, { byteLength }) => sum + byteLength, 0);
}

describe('the memory held while waiting for more bytes', () => {
  const data = frame(0, 0, 1, 'x'.repeat(1000));

  it.each([1, 8, 9, 10, 500])('is only the buffer for a partial frame of %i bytes, and is fully counted', (size) => {
    const reader = new FrameReader();
    expect(reader.next(data.subarray(0, size), 0)).toBe(frameEvent.more);
    expect(kept(reader)).toBe(reader.buffered);
    expect(reader.next(data.subarray(size), 0)).toBe(frameEvent.frame);
    expect(reader.data.toString('latin1', reader.start, reader.end)).toBe('x'.repeat(1000));
    expect(reader.buffered).toBe(0);
  });

  it('is zero between two frames, however large the last read was', () => {
    const reader = new FrameReader();
    expect(reader.next(data, 0)).toBe(frameEvent.frame);
    expect(reader.next(data, reader.offset)).toBe(frameEvent.more);
    expect(kept(reader)).toBe(0);
  });

  it('is only the collected part of a field block', () => {
    const collector = new HeadCollector();
    collector.begin(1, true, 1000);
    for (let i = 0; i < 10; i++) collector.add(data, 9, 19);
    expect(kept(collector)).toBe(100);
    expect(collector.finish().toString()).toBe('x'.repeat(100));
  });
});
