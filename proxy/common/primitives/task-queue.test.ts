import { expect, it } from 'vitest';
import { QueueFullError, TaskQueue } from './task-queue.ts';

it('queues tasks in order, refuses them when the queue is full, and frees the slot of a failed task', async () => {
  const taskQueue = new TaskQueue(1, 1);
  const first = Promise.withResolvers<void>();
  const running = taskQueue.run(() => first.promise);
  const waiting = taskQueue.run(() => Promise.resolve('second'));
  await expect(taskQueue.run(() => Promise.resolve())).rejects.toThrow(QueueFullError);
  first.reject(new Error('failed'));
  await expect(running).rejects.toThrow('failed');
  expect([await waiting, await taskQueue.run(() => Promise.resolve('third'))]).toEqual(['second', 'third']);
});
