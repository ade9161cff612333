import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it } from 'vitest';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

it('lets a feature serve another protocol on a listener, without a change to the core', async () => {
  const port = await reservePort();
  const echo: ProxyFeature = {
    thread: () => ({
      listener: (_name, content) =>
        content.port === port
          ? { alpn: [], accept: (socket) => void socket.pipe(socket), release: (socket) => void socket.end() }
          : undefined,
    }),
  };
  const server = manifest({ kind: 'HTTPServer', name: 'echo', address: '127.0.0.1', port, rules: [] });
  await using _world = await startWorld({ manifests: { 'echo.yaml': server }, features: [echo], threads: 0 });
  await using client = connect(port, '127.0.0.1');
  client.write('not HTTP');
  expect(String(await once(client, 'data'))).toBe('not HTTP');
});
