import { describe, expect, it } from 'vitest';
import { clientsFor, watchDescriptors, type DescriptorUse } from './descriptors.ts';
import { logTo } from './log.ts';

describe('a shortage of descriptors', () => {
  it('is logged once each time it starts, and once when it ends', async () => {
    const reported = await reportsOf([10, 95, 100, 85, 92, 10, 10, 99, 90, 0]);
    expect(reported).toEqual(['error 95', 'info 10', 'error 99', 'info 0']);
  });

  it('is also logged when clients have used up their share', async () => {
    const clients = [0, 50, 46, 49, 50, 40, 50];
    const reported = await reportsOf([20, 20, 20, 20, 20, 20, 20], clients);
    expect(reported).toEqual(['error 20', 'info 20', 'error 20']);
  });
});

describe('client connections', () => {
  it.each([
    [1_048_576, 4, 1_044_376, 0],
    [20_000, 2, 15_812, 0],
    [4_096, 0, 2_008, 0],
    [300, 1, 107, 1],
    [64, 16, 16, 1],
    [Number.POSITIVE_INFINITY, 4, 0, 0],
  ])(
    'get half of what remains of %i descriptors with %i threads, or all but 4,096, and a low limit is logged',
    (limit, threads, clients, lines) => {
      const reported: string[] = [];
      expect(
        clientsFor(
          limit,
          threads,
          logTo((level) => reported.push(level)),
        ),
      ).toBe(clients);
      expect(reported).toHaveLength(lines);
    },
  );
});

/** The log lines for successive samples of open descriptors (out of 100) and client connections (out of 50). */
async function reportsOf(open: readonly number[], clients: readonly number[] = []): Promise<string[]> {
  const lines: string[] = [];
  const use = { open: 0, max: 50 };
  const left = [...clients];
  const uses = open.map((open): DescriptorUse => ({ open, limit: 100 }));
  const over = Promise.withResolvers<void>();
  using _watch = watchDescriptors({
    log: logTo((level, { open }) => lines.push(`${level} ${String(open)}`)),
    clients: use,
    everyMs: 1,
    use: () => {
      const now = uses.shift() ?? null;
      use.open = left.shift() ?? 0;
      if (now === null) over.resolve();
      return Promise.resolve(now);
    },
  });
  await over.promise;
  return lines;
}
