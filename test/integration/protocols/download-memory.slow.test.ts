import { once } from 'node:events';
import { createServer } from 'node:http';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, vi } from 'vitest';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;
const mebibyte = Buffer.alloc(1024 * 1024);
const size = 128 * mebibyte.length;

it('does not retain the bytes of a download that a filter has passed on', async () => {
  const [port, originPort] = [await reservePort(), await reservePort()];
  await using origin = createServer((_, response) => {
    response.setHeader('Cache-Control', 'max-age=60');
    // The response stays open.
    for (let sent = 0; sent < size; sent += mebibyte.length) response.write(mebibyte);
  });
  await once(origin.listen(originPort, '127.0.0.1'), 'listening');
  const web = manifest(server('web', port, [route('/', 'files')]), proxying('files', originPort, { memoryCache: {} }));
  await using _world = await startWorld({ manifests: { 'web.yaml': web } });
  const inUse = (): number => {
    collect();
    return process.memoryUsage().arrayBuffers;
  };
  const { body } = await fetch(`http://127.0.0.1:${port}/`);
  const before = inUse();
  let received = 0;
  for await (const chunk of body ?? []) {
    received += chunk.length;
    if (received < size) continue;
    await vi.waitFor(() => expect(inUse() - before).toBeLessThan(size / 2), { timeout: 10_000, interval: 200 });
    break;
  }
  expect(received).toBe(size);
});
