import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { reservePort } from '#test/support/ports.ts';
import { readAcceptQueues } from './accept-queues.ts';

it.runIf(process.platform === 'linux')('counts the clients that connect while the thread is blocked', async () => {
  const port = await reservePort();
  await using server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  await once(server, 'listening');
  expect(readAcceptQueues().get(port)).toBe(0);
  spawnSync('bash', ['-c', `for n in 1 2 3; do : >/dev/tcp/127.0.0.1/${port}; done`]);
  expect(readAcceptQueues().get(port)).toBe(3);
});
