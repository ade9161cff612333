// Backends that attack the gateway with raw HTTP/1.1 bytes or HTTP/2 frames. The request path selects the attack. The
// requesting client must get a clean failure, and other clients must not be affected.

import { connect as connectHttp2 } from 'node:http2';
import type { Socket } from 'node:net';
import { errorCode, flag, frameType } from '#proxy/protocols/http2/frames.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { fieldBlock, frame, number, type Http2Peer } from '../http2-peer.ts';
import { startRawOrigin, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { flood, within, type Attack, type Ending } from './attack.ts';

const ok = fieldBlock([[':status', '200']]);

function repeat(times: number, each: (i: number) => Buffer): Buffer {
  return Buffer.concat(Array.from({ length: times }, (_, i) => each(i)));
}

const http1Origins: Readonly<Record<string, (socket: Socket) => Promise<void>>> = {
  'a head without end': (socket) => {
    socket.write('HTTP/1.1 200 OK\r\n');
    return flood(socket, 1250, (i) => Buffer.from(`x-${i}: ${'a'.repeat(8000)}\r\n`));
  },
  'interim answers without end': (socket) =>
    flood(socket, 1000, () => Buffer.from('HTTP/1.1 103 Early Hints\r\nlink: </a>\r\n\r\n'.repeat(100))),
  'chunks with giant extensions': (socket) => {
    socket.write('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n');
    return flood(socket, 1000, () => Buffer.from(`1;${'x'.repeat(8000)}\r\na\r\n`));
  },
  'trailers without end': (socket) => {
    socket.write('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n');
    return flood(socket, 1000, (i) => Buffer.from(`x-${i}: ${'a'.repeat(8000)}\r\n`));
  },
};

const http2Origins: Readonly<Record<string, (peer: Http2Peer, stream: number) => Promise<void>>> = {
  'CONTINUATION flood': (peer, stream) => {
    peer.raw(frame(frameType.headers, flag.endStream, stream, ''));
    return flood(peer.socket, 100, () => repeat(100, () => frame(frameType.continuation, 0, stream, 'x'.repeat(64))));
  },
  'a block of 10 MB': (peer, stream) => {
    peer.raw(frame(frameType.headers, flag.endStream, stream, ok));
    return flood(peer.socket, 640, () => frame(frameType.continuation, 0, stream, Buffer.alloc(16_384)));
  },
  'HPACK bomb': async (peer, stream) => {
    const entry = [Buffer.of(0x40, 1), Buffer.from('x'), Buffer.of(0x7f, 0xbd, 0x1d), Buffer.alloc(3900, 'a')];
    const block = Buffer.concat([ok, ...entry, Buffer.alloc(4000, 0x80 | 62)]);
    peer.raw(frame(frameType.headers, flag.endStream | flag.endHeaders, stream, block));
  },
  'SETTINGS flood': (peer) => flood(peer.socket, 100, () => repeat(1000, () => frame(frameType.settings, 0, 0, ''))),
  'PING flood': (peer) => flood(peer.socket, 100, () => repeat(1000, () => frame(frameType.ping, 0, 0, '12345678'))),
  'empty DATA flood': (peer, stream) => {
    peer.raw(frame(frameType.headers, flag.endHeaders, stream, ok));
    return flood(peer.socket, 100, () => repeat(1000, () => frame(frameType.data, 0, stream, '')));
  },
  'DATA beyond its window': (peer, stream) => {
    peer.raw(frame(frameType.headers, flag.endHeaders, stream, ok));
    return flood(peer.socket, 1000, () => frame(frameType.data, 0, stream, Buffer.alloc(16_384)));
  },
  'GOAWAY in the middle': async (peer) => {
    peer.raw(frame(frameType.goaway, 0, 0, Buffer.concat([number(0), number(errorCode.internalError)])));
    peer.socket.end();
  },
};

/** `told`: a 5xx response. `closed`: the response had begun and was aborted. */
async function askFor(port: number, host: string, path: string): Promise<Ending> {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { servername: host, rejectUnauthorized: false });
  session.on('error', () => {});
  const stream = session.request({ ':path': path, ':authority': host });
  let status = 0;
  stream.on('response', (fields) => (status = fields[':status'] ?? 0));
  stream.on('error', () => {});
  stream.resume();
  const intime = await within(30, new Promise((resolve) => stream.once('close', resolve)));
  const cut = stream.rstCode !== 0;
  session.destroy();
  if (!intime) return 'open';
  if (status >= 500) return 'told';
  return cut ? 'closed' : 'served';
}

function row(id: string, protocol: 'http1' | 'http2'): Attack {
  return {
    id: `back end: ${id}`,
    known: '',
    protocol,
    requests: 0,
    ends: ['told', 'closed'],
    timeoutSeconds: 30,
    run: ({ port, host }) => askFor(port, host, `/${protocol}/${encodeURIComponent(id)}`),
  };
}

/** These run over TLS, against a gateway that routes /http1/ and /http2/ to the two ports of `HostileOrigins`. */
export const originAttacks: readonly Attack[] = [
  ...Object.keys(http1Origins).map((id) => row(id, 'http1')),
  ...Object.keys(http2Origins).map((id) => row(id, 'http2')),
];

export class HostileOrigins implements AsyncDisposable {
  readonly http1Port: number;
  readonly http2Port: number;
  private readonly http1: RawOrigin;
  private readonly http2: Http2Origin;

  private constructor(http1: RawOrigin, http2: Http2Origin) {
    [this.http1, this.http2] = [http1, http2];
    [this.http1Port, this.http2Port] = [http1.port, http2.port];
  }

  static async start(): Promise<HostileOrigins> {
    const http1 = await startRawOrigin((connection) =>
      connection.onRequest((request) => {
        const attack = http1Origins[nameOf(request.split(' ')[1])];
        void attack?.(connection.socket);
      }),
    );
    const http2 = await Http2Origin.start((peer) => {
      peer.settings();
      void attackAll(peer).catch(() => {});
    });
    return new HostileOrigins(http1, http2);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.http1[Symbol.asyncDispose]();
    await this.http2[Symbol.asyncDispose]();
  }
}

async function attackAll(peer: Http2Peer): Promise<void> {
  for (let stream = 1; ; stream += 2) {
    await peer.until(() => peer.heads.has(stream));
    await http2Origins[nameOf(peer.heads.get(stream)?.[0]?.path)]?.(peer, stream);
  }
}

function nameOf(target = ''): string {
  return decodeURIComponent(target.slice(target.lastIndexOf('/') + 1));
}
