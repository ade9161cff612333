import { afterEach, expect, it, vi } from 'vitest';
import { PushBody } from '#test/support/harness/upstream-call.ts';
import { readWhole } from './body.ts';

afterEach(() => vi.restoreAllMocks());

it('buffers a body in a few objects while reading it whole, even if it arrives byte by byte', () => {
  const joined = vi.spyOn(Buffer, 'concat');
  const body = new PushBody();
  let text = '';
  readWhole(body, 20_000, (_, data) => (text = data.toString()));
  for (let i = 0; i < 10_000; i++) body.push('x');
  body.end();
  expect(text).toBe('x'.repeat(10_000));
  expect(joined.mock.calls[0]?.[0].length).toBeLessThan(5);
});

it('does not retain a large read buffer for one byte of a body that is read whole', () => {
  const body = new PushBody();
  let whole: Buffer = Buffer.alloc(0);
  readWhole(body, 10, (_, data) => (whole = data));
  body.push(Buffer.alloc(65_536, 'x').subarray(65_535));
  body.end();
  expect([whole.toString(), whole.buffer.byteLength]).toEqual(['x', 1]);
});

it.each([
  { sizes: [60_000, 1, 60_000], returned: 3 },
  { sizes: [1], returned: 1 },
  { sizes: [60_000], returned: 0 },
])(
  'returns $returned of the read buffers with $sizes bytes, and uses none of them afterwards',
  ({ sizes, returned }) => {
    const recycle = vi.fn<(data: Buffer) => void>((data) => data.fill('?'));
    const body = Object.assign(new PushBody(), { recycle });
    let whole: Buffer = Buffer.alloc(0);
    readWhole(body, 200_000, (_, data) => (whole = data));
    for (const size of sizes) body.push(Buffer.alloc(65_536, 'x').subarray(0, size));
    body.end();
    expect(whole.toString()).toBe(sizes.map((size) => 'x'.repeat(size)).join(''));
    expect(recycle).toHaveBeenCalledTimes(returned);
  },
);
