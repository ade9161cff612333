import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { echo, startHttp1 } from '#test/support/harness/http1-harness.ts';
import { frame, get } from '#test/support/clients/http2-peer.ts';
import { resetsPerTurn } from './abuse-budget.ts';
import { errorCode, flag, frameType } from './frames.ts';
import { http2Limits, sidecarHttp2Limits } from './limits.ts';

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

it("lets other connections take their turn while a sidecar's client opens and resets streams", async () => {
  let [inTurn, mostInTurn] = [0, 0];
  await using harness = await startHttp1({
    http2: sidecarHttp2Limits,
    handler() {
      if (inTurn === 0) setImmediate(() => (inTurn = 0));
      mostInTurn = Math.max(mostInTurn, ++inTurn);
    },
  });
  const client = harness.http2().hello();
  const count = 8 * resetsPerTurn;
  // `GET http://a/` in six bytes, so that one read holds thousands of requests.
  const [head, cancel] = [Buffer.from('828684010161', 'hex'), Buffer.from([0, 0, 0, errorCode.cancel])];
  const frames = Array.from({ length: count }, (_, n) => [
    frame(frameType.headers, flag.endHeaders | flag.endStream, 2 * n + 1, head),
    frame(frameType.rstStream, 0, 2 * n + 1, cancel),
  ]);
  client.raw(Buffer.concat(frames.flat()));
  await harness.until(() => harness.requests.length === count);
  // One turn of the event loop may both read from the socket and continue with what that read has postponed.
  expect(mostInTurn).toBeLessThanOrEqual(2 * resetsPerTurn);
  expect(client.goaway).toBe(-1);
});
