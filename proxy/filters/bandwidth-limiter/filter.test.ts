import { describe, expect, it } from 'vitest';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { PacedBody } from './paced-body.ts';

function start(after: number) {
  const clock = new FakeClock();
  const got = { bytes: 0, ended: false };
  const body = new PacedBody(new BufferBody(Buffer.alloc(10_000)), { bytesPerSecond: 2000, after }, clock);
  body.start({ chunk: ({ length }) => (got.bytes += length), end: () => (got.ended = true), error() {} });
  return { clock, got, body };
}

describe('BandwidthLimiter', () => {
  it('sends the start at once and the rest at its rate', () => {
    const { clock, got } = start(3000);
    expect(got.bytes).toBe(5000);
    clock.advance(2000);
    expect(got).toEqual({ bytes: 9000, ended: false });
    clock.advance(500);
    expect(got).toEqual({ bytes: 10_000, ended: true });
  });

  it('waits for a client that does not read, and does not catch up afterwards', () => {
    const { clock, got, body } = start(0);
    body.pause();
    clock.advance(60_000);
    expect(got.bytes).toBe(2000);
    body.resume();
    expect(got.bytes).toBe(4000);
    body.cancel(null);
    clock.advance(60_000);
    expect(got).toEqual({ bytes: 4000, ended: false });
  });
});
