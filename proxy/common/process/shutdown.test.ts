import { describe, expect, it } from 'vitest';
import { onShutdown } from './shutdown.ts';

describe('a process that is asked to shut down', () => {
  it('treats two signals in quick succession as one, and a later signal as a demand to exit at once', () => {
    let now = 0;
    let impatient = 0;
    using shutdown = onShutdown(
      () => impatient++,
      () => now,
    );
    process.emit('SIGINT', 'SIGINT');
    expect([shutdown.signal.aborted, impatient]).toEqual([true, 0]);
    now += 40;
    process.emit('SIGINT', 'SIGINT');
    expect(impatient).toBe(0);
    now += 1_000;
    process.emit('SIGINT', 'SIGINT');
    expect(impatient).toBe(1);
    now = 0;
    process.emit('SIGTERM', 'SIGTERM');
    expect(impatient).toBe(2);
  });
});
