import { expect, it } from 'vitest';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { ServedConnection } from '#proxy/protocols/http/server-context.ts';
import type { ListenerOptions } from './listener-options.ts';
import { MemorySweep } from './memory-sweep.ts';

it('ends connections of one age evenly over the last tenth of their lifetime', () => {
  const open = new Set<ServedConnection>();
  for (let i = 0; i < 2000; i++) {
    const connection: ServedConnection = {
      madeAt: 0,
      buffered: 0,
      memory: null,
      sweep: () => false,
      dropHead: () => 0,
      countCut() {},
      close: () => void open.delete(connection),
      destroy() {},
    };
    open.add(connection);
  }
  const sweep = new MemorySweep(open, {} as ListenerOptions);
  const limits = { connectionLifetime: 1000, writeTimeout: 0 } as ConnectionLimits;
  const openAt = new Map<number, number>();
  for (let now = 900; now <= 1001; now++) {
    sweep.run(now, limits);
    openAt.set(now, open.size);
  }
  expect({ start: openAt.get(900), end: openAt.get(1001) }).toEqual({ start: 2000, end: 0 });
  // The bounds are nine standard deviations from the mean.
  expect(openAt.get(950)).toBeGreaterThan(800);
  expect(openAt.get(950)).toBeLessThan(1200);
});
