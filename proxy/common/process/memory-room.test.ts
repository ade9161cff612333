import { describe, expect, it } from 'vitest';
import { logTo } from './log.ts';
import { memoryFor } from './memory-room.ts';

const mebibyte = 1024 * 1024;
const lines: string[] = [];
const log = logTo((_level, _fields, message) => lines.push(message));

describe('the memory that a data thread reserves for clients', () => {
  it.each([
    [Number.POSITIVE_INFINITY, 1, 256],
    [4096 * mebibyte, 1, 256],
    [1024 * mebibyte, 1, 128],
    [1024 * mebibyte, 4, 32],
    // The data path runs in the main thread.
    [256 * mebibyte, 0, 32],
    [1, 8, 4],
  ])('is derived from a limit of %d bytes and %d threads as %d MiB', (limit, threads, mebibytes) => {
    expect(memoryFor(0, limit, threads, log)).toBe(mebibytes * mebibyte);
  });

  it('is what a flag states, whatever the limit is', () => {
    expect(memoryFor(300 * mebibyte, 200 * mebibyte, 1, log)).toBe(300 * mebibyte);
  });

  it('is logged when it is less than usual', () => {
    lines.length = 0;
    memoryFor(0, Number.POSITIVE_INFINITY, 4, log);
    expect(lines).toEqual([]);
    memoryFor(0, 512 * mebibyte, 1, log);
    expect(lines).toHaveLength(1);
  });
});
