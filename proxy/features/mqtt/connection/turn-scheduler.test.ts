import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TurnScheduler } from './turn-scheduler.ts';

it('writes briefly in a quiet thread, and for longer when other work takes long', async () => {
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const scheduler = new TurnScheduler();
  let writes = 0;
  const flush = (): void => {
    writes++;
    now += 1 / 16;
  };
  for (let count = 0; count < 56; count++) scheduler.writeLater({ flush });
  const perTurn: number[] = [];
  for (const othersMs of [50, 0, 1, 50]) {
    scheduler.readLater({ takeTurn: () => void (now += othersMs) });
    writes = 0;
    await nextTurn();
    perTurn.push(writes);
  }
  expect(perTurn).toEqual([4, 4, 16, 32]);
});
