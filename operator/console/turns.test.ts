import { expect, it } from 'vitest';
import { Turns } from './turns.ts';

it('queues tasks in order, refuses them when the queue is full, and frees the slot of a failed task', async () => {
  const turns = new Turns(1, 1);
  const first = Promise.withResolvers<void>();
  const running = turns.run(() => first.promise);
  const waiting = turns.run(() => Promise.resolve('second'));
  await expect(turns.run(() => Promise.resolve())).rejects.toMatchObject({ status: 429 });
  first.reject(new Error('failed'));
  await expect(running).rejects.toThrow('failed');
  expect([await waiting, await turns.run(() => Promise.resolve('third'))]).toEqual(['second', 'third']);
});
