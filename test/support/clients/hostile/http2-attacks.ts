// Well-known attacks on HTTP/2, one connection each.

import { errorCode, flag, frameType, setting } from '#proxy/protocols/http2/frames.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import { fieldBlock, frame, Http2Peer, number, type Fields } from '../http2-peer.ts';
import { endingOf, flood, openPeer, openSocket, within, type Attack, type Ending, type Place } from './attack.ts';

/** The number of resets that the reset limit allows during one flood. */
const someRequests = http2Limits.resetBurst + http2Limits.resetsPerSecond * 10;

function fieldsOf({ host }: Place, method = 'GET', path = '/hostile'): Fields {
  return [
    [':method', method],
    [':scheme', 'https'],
    [':path', path],
    [':authority', host],
  ];
}

function head(stream: number, fields: Fields, flags: number = flag.endStream): Buffer {
  return frame(frameType.headers, flags | flag.endHeaders, stream, fieldBlock(fields));
}

function repeat(times: number, each: (i: number) => Buffer): Buffer {
  return Buffer.concat(Array.from({ length: times }, (_, i) => each(i)));
}

interface Row {
  readonly id: string;
  readonly known: string;
  readonly requests?: number;
  readonly timeoutSeconds?: number;
  readonly ends?: readonly Ending[];
  readonly settings?: readonly (readonly [number, number])[];
  readonly act: (peer: Http2Peer, place: Place) => Promise<void>;
}

function attack({
  id,
  known,
  requests = 0,
  timeoutSeconds = 15,
  ends = ['told', 'closed'],
  settings = [],
  act,
}: Row): Attack {
  return {
    id,
    known,
    protocol: 'http2',
    requests,
    ends,
    timeoutSeconds,
    async run(place) {
      const peer = await openPeer(place);
      peer.hello(settings);
      await act(peer, place).catch(() => {});
      return endingOf(peer, timeoutSeconds);
    },
  };
}

/** Requests that are opened and immediately broken, 50,000 frames at most. */
function spoilt(id: string, known: string, spoil: (stream: number, place: Place) => Buffer): Attack {
  return attack({
    id,
    known,
    requests: someRequests,
    act: (peer, place) =>
      flood(peer.socket, 250, (at) =>
        repeat(100, (i) => {
          const stream = 2 * (at * 100 + i) + 1;
          return Buffer.concat([head(stream, fieldsOf(place)), spoil(stream, place)]);
        }),
      ),
  });
}

/** Frames without effect, 100,000 at most, next to one request in progress. */
function idle(id: string, known: string, each: Buffer): Attack {
  return attack({
    id,
    known,
    requests: 1,
    act: (peer, place) => {
      peer.raw(head(1, fieldsOf(place, 'POST'), 0));
      return flood(peer.socket, 100, () => repeat(1000, () => each));
    },
  });
}

const onItself = (stream: number): Buffer =>
  frame(frameType.priority, 0, stream, Buffer.concat([number(stream), Buffer.of(1)]));

/** The cookie `a`, as a literal with its name from the static table. */
const crumb = Buffer.of(0x0f, 0x11, 1, 0x61);

export const http2Attacks: readonly Attack[] = [
  spoilt('rapid reset', 'CVE-2023-44487', (stream) => frame(frameType.rstStream, 0, stream, number(errorCode.cancel))),
  spoilt('MadeYouReset by WINDOW_UPDATE of 0', 'CVE-2025-8671', (stream) =>
    frame(frameType.windowUpdate, 0, stream, number(0)),
  ),
  spoilt('MadeYouReset by DATA after the end', 'CVE-2025-8671', (stream) => frame(frameType.data, 0, stream, 'x')),
  spoilt('MadeYouReset by PRIORITY on itself', 'CVE-2025-8671', onItself),
  attack({
    id: 'CONTINUATION flood',
    known: 'CVE-2024-27316, -28182, 2023-45288',
    act: (peer) => {
      peer.raw(frame(frameType.headers, flag.endStream, 1, ''));
      return flood(peer.socket, 100, () => repeat(100, () => frame(frameType.continuation, 0, 1, 'x'.repeat(64))));
    },
  }),
  {
    id: 'CONTINUATION flood, cut half way',
    known: 'CVE-2024-27983',
    protocol: 'http2',
    requests: 0,
    ends: ['closed'],
    timeoutSeconds: 15,
    async run(place) {
      for (let n = 0; n < 20; n++) {
        const { socket, raw } = await openSocket(place, 'http2');
        const peer = new Http2Peer(socket);
        peer.hello().raw(frame(frameType.headers, flag.endStream, 1, fieldBlock(fieldsOf(place))));
        peer.raw(repeat(20, () => frame(frameType.continuation, 0, 1, 'x')));
        await new Promise((resolve) => setImmediate(resolve));
        raw.resetAndDestroy();
        socket.destroy();
        await peer.untilOver().catch(() => {});
      }
      return 'closed';
    },
  },
  idle('PING flood', 'CVE-2019-9512', frame(frameType.ping, 0, 0, '12345678')),
  idle('SETTINGS flood', 'CVE-2019-9515', frame(frameType.settings, 0, 0, '')),
  idle('empty DATA flood', 'CVE-2019-9518', frame(frameType.data, 0, 1, '')),
  attack({
    id: 'requests that have no end',
    known: 'CVE-2019-9518',
    requests: http2Limits.maxStreams,
    act: (peer, place) =>
      flood(peer.socket, 100, (at) => repeat(100, (i) => head(2 * (at * 100 + i) + 1, fieldsOf(place, 'POST'), 0))),
  }),
  attack({
    id: 'window stall',
    known: 'CVE-2019-9511, -9517',
    requests: 0,
    timeoutSeconds: 75,
    settings: [[setting.initialWindowSize, 1]],
    async act(peer, place) {
      peer.raw(repeat(100, (i) => head(2 * i + 1, fieldsOf(place, 'GET', '/big/4000000'))));
      await peer.until(() => peer.over);
    },
  }),
  attack({
    id: 'reset and priority loop',
    known: 'CVE-2019-9513, -9514',
    requests: someRequests,
    act: (peer, place) =>
      flood(peer.socket, 250, (at) =>
        repeat(50, (i) => {
          const stream = 2 * (at * 50 + i) + 1;
          const below = (id: number): Buffer =>
            frame(frameType.priority, 0, id, Buffer.concat([number(0), Buffer.of(9)]));
          const reset = frame(frameType.rstStream, 0, stream, number(errorCode.cancel));
          return Buffer.concat([
            below(stream + 2),
            head(stream, fieldsOf(place)),
            below(stream),
            below(stream + 4),
            reset,
            reset,
          ]);
        }),
      ),
  }),
  attack({
    id: 'HPACK bomb',
    known: 'CVE-2016-6581',
    async act(peer, place) {
      // An entry of 3,900 = 127 + 3,773 bytes, which is added to the table and referenced 4,000 times.
      const entry = [Buffer.of(0x40, 1), Buffer.from('x'), Buffer.of(0x7f, 0xbd, 0x1d), Buffer.alloc(3900, 'a')];
      const block = Buffer.concat([fieldBlock(fieldsOf(place)), ...entry, Buffer.alloc(4000, 0x80 | 62)]);
      await flood(peer.socket, 10, (i) => frame(frameType.headers, flag.endStream | flag.endHeaders, 2 * i + 1, block));
    },
  }),
  attack({
    id: 'header names of no length',
    known: 'CVE-2019-9516',
    act: (peer, place) =>
      flood(peer.socket, 100, (at) => repeat(100, (i) => head(2 * (at * 100 + i) + 1, [...fieldsOf(place), ['', '']]))),
  }),
  attack({
    id: 'cookie crumbs',
    known: 'limit on fields',
    act: (peer, place) => {
      const crumbs = repeat(10_000, () => crumb);
      peer.raw(frame(frameType.headers, flag.endStream, 1, fieldBlock(fieldsOf(place))));
      return flood(peer.socket, 10, (at) => {
        const ends = at === 9 ? flag.endHeaders : 0;
        return frame(frameType.continuation, ends, 1, crumbs.subarray(at * 4000, (at + 1) * 4000));
      });
    },
  }),
  {
    id: 'leaked window',
    known: 'window of bodies that nobody reads',
    protocol: 'http2',
    requests: 0,
    ends: ['served'],
    timeoutSeconds: 30,
    run: leakWindow,
  },
];

/**
 * Sends ten windows' worth of bodies to a path that does not read them. Each request must get a response, and the
 * window must be restored every time.
 */
async function leakWindow(place: Place): Promise<Ending> {
  const peer = await openPeer(place);
  peer.acknowledge = true;
  peer.hello();
  let answered = 0;
  const all = (async () => {
    for (let i = 0; i < 160 && !peer.over; i++) {
      const stream = 2 * i + 1;
      peer.raw(head(stream, fieldsOf(place, 'POST', '/nobody-reads'), 0));
      for (let n = 0; n < 4; n++) peer.data(stream, Buffer.alloc(16_384), n === 3);
      await peer.until(() => peer.done(stream) || peer.resetCode(stream) !== -1);
      if (peer.status(stream) === 404) answered++;
    }
  })();
  await within(60, all);
  const opened = peer.of(frameType.windowUpdate, 0).reduce((sum, each) => sum + each.payload.readUInt32BE(0), 0);
  const fine = answered === 160 && peer.goaway === -1 && opened > 160 * 65_536 - http2Limits.connectionWindow;
  peer.socket.destroy();
  if (!fine) throw new Error(`${answered} of 160 answered, window opened by ${opened}, GOAWAY ${peer.goaway}`);
  return 'served';
}
