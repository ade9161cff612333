// HTTP/2 on both sides: rows 127, 141 and 143. They have their own gateway, whose pool speaks HTTP/2 to an origin that
// works with raw frames.

import { errorCode, flag, frameType, setting } from '#proxy/protocols/http2/frames.ts';
import { uint32 } from '#proxy/protocols/http2/frame-reader.ts';
import { HpackDecoder } from '#proxy/protocols/http2/hpack/hpack-decoder.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { type Fields, fieldBlock, get, Http2Peer, number } from '#test/support/clients/http2-peer.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import type { Draw } from '../draw.ts';
import type { Case, Row } from '../row.ts';

interface Place {
  readonly client: Http2Peer;
  readonly origin: Http2Origin;
}

/** Returns an empty string, or what is wrong. */
type Script = (place: Place, draw: Draw) => Promise<string>;

const ok: Fields = [[':status', '200']];

async function playOwn(script: Script, draw: Draw): Promise<string> {
  const port = await reservePort();
  await using origin = await Http2Origin.start();
  const up = pipeline('up', [
    { name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: `h2c://127.0.0.1:${origin.port}` }] }] },
  ]);
  const web = manifest(server('web', port, [route('/', 'up')]), up);
  await using _world = await startWorld({ manifests: { 'web.yaml': web }, via: 'in-process', threads: 0 });
  await using client = Http2Peer.client(port).hello([[setting.enablePush, 0]]);
  // Awaited here, because its resources are disposed of at the end of this scope.
  return await script({ client, origin }, draw);
}

/** Makes one case for each script of a row. */
function cases(draw: Draw, scripts: Readonly<Record<string, Script>>): Case[] {
  return Object.entries(scripts).map(([name, script]) => {
    let wrong = 'it was not played';
    return {
      name,
      whole: true,
      answers: 0,
      unjudged: true,
      client: async () => {
        wrong = await playOwn(script, draw);
      },
      expect: [() => wrong],
    };
  });
}

/** The raw values of a field in the connection's first header block. This also works for `te`. */
function fieldsOf(peer: Http2Peer, name: string): string[] {
  const block = peer.frames.find(({ type }) => type === frameType.headers)?.payload ?? Buffer.alloc(0);
  const found: string[] = [];
  const field = (of: string, value: string): boolean => {
    if (of === name) found.push(value);
    return true;
  };
  new HpackDecoder(4096).decode(block, 0, block.length, { field });
  return found;
}

const settingOf = (peer: Http2Peer, id: number): number => {
  const payload = peer.of(frameType.settings, 0)[0]?.payload ?? Buffer.alloc(0);
  for (let at = 0; at < payload.length; at += 6) if (payload.readUInt16BE(at) === id) return uint32(payload, at + 2);
  return -1;
};

export const http2Origin: readonly Row[] = [
  {
    row: 127,
    id: 'te-trailers-h2',
    source: '9113 8.2.2',
    cases: (draw) =>
      cases(draw, {
        trailers: async ({ client, origin }) => {
          client.headers(1, [...get, ['te', 'trailers']]);
          const peer = await origin.request(0, 1);
          return fieldsOf(peer, 'te').join() === 'trailers' ? '' : `the origin got te: ${fieldsOf(peer, 'te').join()}`;
        },
        another: async ({ client, origin }) => {
          client.headers(1, [...get, ['te', draw.pick(['gzip', 'trailers, deflate', 'trailers;q=0.5', ''])]]);
          await client.until(() => client.resetCode(1) !== -1 || client.done(1));
          client.headers(3, get);
          const peer = await origin.request(0, 1);
          if (client.resetCode(1) !== errorCode.protocolError)
            return `the stream was reset with ${client.resetCode(1)}`;
          return fieldsOf(peer, 'te').length <= 1 ? '' : 'the origin got another te';
        },
      }),
  },
  {
    row: 141,
    id: 'H2-push-off',
    source: '9113 8.4',
    cases: (draw) =>
      cases(draw, {
        '': async ({ client, origin }) => {
          client.headers(1, get);
          const peer = await origin.request(0, 1);
          if (settingOf(peer, setting.enablePush) !== 0) return 'the origin may push';
          const promised = Buffer.concat([
            number(2),
            fieldBlock([...get.slice(0, 2), [':path', draw.path()], ...get.slice(3)]),
          ]);
          peer.frame(frameType.pushPromise, flag.endHeaders, 1, promised).headers(2, ok, 0).data(2, draw.body(), true);
          await client.until(() => client.done(1));
          const strange = client.frames.filter(({ type, stream }) => type === frameType.pushPromise || stream === 2);
          if (strange.length > 0) return `the client got ${client.summary().join()}`;
          await peer.untilOver();
          if (peer.goaway !== errorCode.protocolError) return `the origin got GOAWAY ${peer.goaway}`;
          return client.status(1) === 502 ? '' : `the client got ${client.status(1)}`;
        },
      }),
  },
  {
    row: 143,
    id: 'H2-reset-map',
    source: '9113 7',
    cases: (draw) =>
      cases(draw, {
        'CANCEL of the client': async ({ client, origin }) => {
          client.headers(1, get);
          const peer = await origin.request(0, 1);
          client.reset(1, errorCode.cancel);
          await peer.until(() => peer.resetCode(1) !== -1);
          client.headers(3, get);
          (await origin.request(0, 3)).headers(3, ok);
          await client.untilDone(3);
          return peer.resetCode(1) === errorCode.cancel ? '' : `the origin got ${peer.resetCode(1)}`;
        },
        'REFUSED_STREAM twice': async ({ client, origin }) => {
          client.headers(1, get);
          (await origin.request(0, 1)).reset(1, errorCode.refusedStream);
          (await origin.request(1, 1)).reset(1, errorCode.refusedStream);
          await client.untilDone(1);
          return client.status(1) === 503 ? '' : `the client got ${client.status(1)}`;
        },
        'REFUSED_STREAM on one that has served': async ({ client, origin }) => {
          client.headers(1, get);
          const peer = await origin.request(0, 1);
          peer.headers(1, ok);
          await client.untilDone(1);
          client.headers(3, [[':method', 'POST'], ...get.slice(1)]);
          (await origin.request(0, 3)).reset(3, errorCode.refusedStream);
          (await origin.request(1, 1)).headers(1, ok, 0).data(1, 'again', true);
          await client.untilDone(3);
          return client.text(3) === 'again' ? '' : `the client got ${client.status(3)}`;
        },
      }),
  },
];
