import { describe, expect, it } from 'vitest';
import { encodeFrame, FrameReader } from './nacos-payload.ts';

describe('Nacos payloads', () => {
  it('writes the type as field 3 of the metadata and the JSON as the value of the body', () => {
    expect(encodeFrame({ type: 'A', body: {} }).toString('hex')).toBe('000000000b12031a01411a0412027b7d');
  });

  it.each([1, 7, 100_000])('reads payloads that arrive in chunks of %i bytes', (size) => {
    const payloads = [
      { type: 'First', headers: { accessToken: 'é' }, body: { text: 'x'.repeat(300) } },
      { type: 'Second', headers: {}, body: {} },
    ];
    const bytes = Buffer.concat(payloads.map(encodeFrame));
    const reader = new FrameReader(1000);
    const read = [];
    for (let at = 0; at < bytes.length; at += size) read.push(...reader.push(bytes.subarray(at, at + size)));
    expect(read).toEqual(payloads);
  });

  it.each([
    ['HTML', Buffer.from('<html>'), 'is not gRPC'],
    ['a message over the limit', Buffer.from('0000010000', 'hex'), 'the limit is 1000'],
    ['a field that is cut off', Buffer.from('00000000031205ff', 'hex'), 'ends inside a field'],
  ])('refuses %s', (_, bytes, message) => {
    expect(() => new FrameReader(1000).push(bytes)).toThrow(message);
  });
});
