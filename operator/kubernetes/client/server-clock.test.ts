import { describe, expect, it } from 'vitest';
import { createServerClock } from './server-clock.ts';

const noon = Date.parse('2026-01-01T12:00:00Z');

describe('the clock of the API server', () => {
  it('equals the local clock until a response shows an offset, and then follows the API server', () => {
    let now = noon;
    const clock = createServerClock(() => now);
    let changes = 0;
    clock.onChange(() => changes++);
    for (const useless of [undefined, '', 'soon']) clock.saw(useless);
    clock.saw('Thu, 01 Jan 2026 12:00:01 GMT');
    expect([clock.now(), clock.offsetMs, changes]).toEqual([noon, 0, 0]);
    clock.saw('Thu, 01 Jan 2026 05:00:00 GMT');
    expect([Math.round(clock.offsetMs / 3_600_000), changes]).toEqual([-7, 1]);
    expect(clock.now()).toBe(Date.parse('2026-01-01T05:00:00.500Z'));
    now += 60_000;
    clock.saw('Thu, 01 Jan 2026 05:01:01 GMT');
    expect(changes).toBe(1);
    clock.saw('Thu, 01 Jan 2026 12:01:00 GMT');
    expect([clock.now(), clock.offsetMs, changes]).toEqual([now, 0, 2]);
  });
});
