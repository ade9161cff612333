// What Firefox sees when its UDP flow moves to another proxy, while its own proxy runs and after that one has stopped.

import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it } from 'vitest';
import { startFirefox } from '#test/support/clients/firefox.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { portStep, reservePort, listen } from '#test/support/ports.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';

/** Firefox's own timeout is 30 s. Anything far below that shows that it did not wait for it, even on a busy machine. */
const promptMs = 10_000;
const overHttp3 = '3.0 easegress';

it.each(['GET', 'POST'])(
  'a %s is answered after a move, and does not hang after its proxy has stopped',
  { timeout: 300_000 },
  async (method) => {
    await using parts = new AsyncDisposableStack();
    const upstream = createHttpServer((request, response) =>
      response.setHeader('access-control-allow-origin', '*').end(request.headers.via),
    );
    await listen(upstream);
    parts.defer(() => upstream.close().closeAllConnections());
    const authority = testAuthority('firefox');
    const first = await reservePort(2);
    const second = first + portStep;
    const tls = inline(authority.server('localhost'), { http3: true });
    const site = manifest(
      server('web', first, [route('/', 'up')], tls),
      proxying('up', (upstream.address() as AddressInfo).port),
    );
    const world = parts.use(
      await startWorld({ manifests: { 'web.yaml': site }, proxies: 2, graceMs: 0, flags: { deadline: '2s' } }),
    );

    // The load balancer has one port number for UDP and TCP.
    const flow = parts.use(await startUdpPath(first));
    const port = Number(flow.address.split(':')[1]);
    const tcp = createServer((socket) => pipeline(socket, connect(second, '127.0.0.1'), socket, () => {}));
    await once(tcp.listen(port, '127.0.0.1'), 'listening');
    parts.defer(() => void tcp.close());
    const firefox = parts.use(await startFirefox(authority.ca));
    const ask = () => firefox.fetch(`https://localhost:${port}/`, { method, ...(method === 'POST' && { body: 'x' }) });
    await expect.poll(async () => (await ask()).text, { interval: 500 }).toBe(overHttp3);
    await expect.poll(() => world.proxy(1).runtime.fleet.state('quic')?.proxies).toBe(2);

    flow.moveTo(second);
    const moved = await ask();
    expect(await world.metrics(1)).toContainEqual(expect.stringMatching(/^easegress_http3_relayed_total [1-9]/));

    // Firefox misses the GOAWAY and the close, because its flow has moved while it was idle.
    flow.moveTo(null);
    await world.proxy(0).drain();
    await world.stopProxy(0);
    flow.moveTo(second);
    const [reset, repeated] = [await ask(), await ask()];
    console.log(method, JSON.stringify({ moved, reset, repeated }));
    expect(await world.metrics(1)).toContainEqual(expect.stringMatching(/^easegress_http3_resets_total [1-9]/));
    expect([moved.text, repeated.text]).toEqual([overHttp3, expect.stringContaining('easegress')]);
    expect(Math.max(moved.ms, reset.ms, repeated.ms)).toBeLessThan(promptMs);
  },
);
