import { expect, it } from 'vitest';
import { TaskQueue } from '#proxy/common/primitives/task-queue.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { startApiServer } from './server.ts';

it('responds with 429 and logs no error while too many tokens wait for their check', async () => {
  const errors: unknown[] = [];
  const log = { error: (fields: unknown) => errors.push(fields) } as unknown as Log;
  const guard = () => new TaskQueue(0, 0).run(() => Promise.resolve(true));
  await using server = await startApiServer({ address: { host: '127.0.0.1', port: 0 }, routes: [], guard, log });
  const response = await fetch(`http://127.0.0.1:${server.port}/apis/v2`);
  expect([response.status, errors]).toEqual([429, []]);
});
