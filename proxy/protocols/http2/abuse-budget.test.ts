import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { echo, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { get } from '#test/support/clients/http2-peer.ts';
import { errorCode } from './frames.ts';
import { http2Limits } from './limits.ts';

// Time is frozen, because elapsed time would also replenish the budget for resets.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] });
});
afterEach(() => {
  vi.useRealTimers();
});

/** Resets every second request, until the connection ends or the resets exceed the limit for one client. */
async function resetsOf(trusted: readonly string[]): Promise<{ readonly resets: number; readonly goaway: number }> {
  await using harness = await startHttp1({
    listener: { trustedPeers: new CidrSet(trusted) },
    handler: (exchange) => {
      if (exchange.head.target === '/') echo(exchange);
    },
  });
  const client = harness.http2().hello();
  const slow = get.map(([name, value]) => [name, name === ':path' ? '/slow' : value] as const);
  let resets = 0;
  for (let stream = 1; resets < 2 * http2Limits.resetBurst && client.goaway === -1; stream += 4) {
    client.headers(stream, slow).reset(stream);
    resets++;
    client.headers(stream + 2, get);
    await client.until(() => client.done(stream + 2) || client.goaway !== -1);
  }
  return { resets, goaway: client.goaway };
}

it('closes the connection of a client that resets too many requests', async () => {
  expect(await resetsOf([])).toEqual({ resets: http2Limits.resetBurst + 1, goaway: errorCode.enhanceYourCalm });
});

it('tolerates resets on the shared connection of a trusted proxy as long as other requests are served', async () => {
  expect(await resetsOf(['127.0.0.1'])).toEqual({ resets: 2 * http2Limits.resetBurst, goaway: -1 });
});
