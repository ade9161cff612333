// Graceful shutdown: row 140. It has its own gateway, because the others must keep running.

import { errorCode, frameType, lastStreamId } from '#proxy/protocols/http2/frames.ts';
import { uint31, uint32 } from '#proxy/protocols/http2/frame-reader.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { get, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import type { Draw } from '../draw.ts';
import type { Row } from '../row.ts';

const streams = Array.from({ length: 10 }, (_, index) => 1 + 2 * index);

/** Passes if ten streams that are open when the shutdown starts all get their responses. */
async function drainTen(draw: Draw): Promise<string> {
  const body = draw.body();
  const port = await reservePort();
  await using origin = await startRawOrigin((connection) => connection.onRequest(() => {}));
  const web = manifest(server('web', port, [route('/', 'up')]), proxying('up', origin.port));
  await using world = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process', threads: 0 });
  await using client = Http2Peer.client(port).hello();
  for (const stream of streams) client.headers(stream, get);
  await origin.waitForRequests(streams.length);

  const drained = world.proxy().runtime.drain(0, 20_000);
  const goaways = (): (readonly [last: number, code: number])[] =>
    client.of(frameType.goaway, 0).map(({ payload }) => [uint31(payload, 0), uint32(payload, 4)]);
  await client.until(() => goaways().length > 0);
  for (const connection of origin.connections) connection.send(answer(body));
  for (const stream of streams) await client.untilDone(stream);
  await client.untilOver();
  await drained;

  const wrong = streams.filter((stream) => client.status(stream) !== 200 || client.text(stream) !== body);
  if (wrong.length > 0) return `streams ${wrong.join()} got no whole answer`;
  const wanted = JSON.stringify([
    [lastStreamId, errorCode.noError],
    [streams.at(-1), errorCode.noError],
  ]);
  const got = JSON.stringify(goaways());
  return got === wanted ? '' : `GOAWAY ${got}, not ${wanted}`;
}

export const drain: readonly Row[] = [
  {
    row: 140,
    id: 'H2-goaway-drain',
    source: '9113 6.8',
    cases: (draw) => {
      let wrong = 'it was not played';
      return [
        {
          whole: true,
          answers: 0,
          unjudged: true,
          client: async () => {
            wrong = await drainTen(draw);
          },
          expect: [() => wrong],
        },
      ];
    },
  },
];
