// Fuzzes the frame and QPACK parsers of HTTP/3 through a connection without QUIC. Nothing may throw, no request may have a
// control character in its head, and the outcome must not depend on how the bytes are split.

import { Http3Connection } from '#proxy/features/http3/protocol/connection.ts';
import { varints } from '#proxy/features/http3/protocol/frames.ts';
import type { QuicConnection } from '#proxy/features/http3/protocol/quic-connection.ts';
import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { connectionLimits } from '#proxy/protocols/http/limits.ts';
import type { ServerContext } from '#proxy/protocols/http/server-context.ts';
import type { Draw } from '#test/conformance/http/draw.ts';
import { frame, get, headers, pseudo } from '#test/support/clients/http3-frames.ts';

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
/** Valid inputs to mutate, each with the ID of its stream. */
const seeds: readonly (readonly [number, Buffer])[] = [
  [0, get('/a?b')],
  [
    0,
    Buffer.concat([
      headers(...pseudo('POST'), ['content-length', '5']),
      frame(0, 'he'),
      frame(0x21, 'x'),
      frame(0, 'llo'),
    ]),
  ],
  [
    0,
    Buffer.concat([
      headers(...pseudo('PUT'), ['cookie', 'a=1'], ['cookie', 'b=2']),
      frame(0, 'x'),
      headers(['x-sum', '1']),
    ]),
  ],
  // Static indexes, a name reference, and `a.test` in Huffman code.
  [0, frame(1, hex('0000d1d7c150851ae92a13ff5f1d03612f62dd'))],
  [2, Buffer.concat([varints(0), frame(4, varints(1, 0, 6, 99_999)), frame(13, varints(70)), frame(7, varints(4))])],
  [2, hex('022020')],
  [2, hex('03447f8001')],
];
const boundaryBytes = [0, 1, 4, 0x0a, 0x0d, 0x20, 0x27, 0x3f, 0x40, 0x5f, 0x7f, 0x80, 0xc0, 0xff];
const buffer = Buffer.alloc(65_536);

/** Returns a description of the fault, or an empty string. */
export function tryHttp3(draw: Draw): string {
  const [stream, seed] = draw.pick(seeds);
  const bytes = [...seed];
  for (let changes = draw.below(4); changes > 0; changes--) {
    const added = Array.from({ length: draw.below(3) }, () =>
      draw.below(2) === 0 ? draw.pick(boundaryBytes) : draw.below(256),
    );
    bytes.splice(draw.below(bytes.length + 1), draw.below(2) === 0 ? added.length : draw.below(3), ...added);
  }
  const input = Buffer.from(bytes);
  try {
    const [whole, split] = [input.length + 1, 1 + draw.below(7)].map((step) => outcomeOf(stream, input, step));
    return whole === split ? '' : `${input.toString('hex')} gives ${whole} whole, but ${split} in pieces`;
  } catch (error) {
    return `${input.toString('hex')} throws ${(error as Error).stack}`;
  }
}

function outcomeOf(stream: number, input: Buffer, step: number): string {
  let outcome = '';
  let isStopped = false;
  let piece: Buffer = Buffer.alloc(0);
  const end = (text: string): void => void (outcome ||= text);
  const quic: QuicConnection & { state: QuicConnection['state'] } = {
    buffer,
    memory: 0,
    roundTripMs: 1,
    state: 'open',
    read: () => piece,
    write: (_stream, size) => size,
    open: () => 3,
    close: (code) => end(`close ${code}`),
    setStreamGrowth() {},
    setConnectionWindow() {},
    prioritize() {},
    reset() {},
    stop: () => void (isStopped = true),
    ping() {},
    wake() {},
  };
  const context: ServerContext = {
    scheme: 'https',
    limits: connectionLimits,
    keepAlive: true,
    keepAliveTimeout: 1000,
    closing: false,
    clientOf: () => '',
    onClosed: ({ memory }) => memory?.close(),
    // A wrong length is noticed before or after the handler has the request.
    onRefused: () => end('refused'),
    handler(exchange) {
      const { method, target, authority, headers: fields } = exchange.head;
      const head = [method, target, authority, ...fields.names, ...fields.values].join(' ');
      if (['\0', '\r', '\n'].some((each) => head.includes(each))) throw new Error(`a control character in ${head}`);
      exchange.onAbort = () => end('refused');
      if (exchange.body === null) served = `${head} `;
      else
        readWhole(exchange.body, 1e6, (error, data) =>
          error === null ? (served = `${head} ${data.toString('hex')}`) : end('refused'),
        );
    },
  };
  let served = '';
  const connection = new Http3Connection(quic, context, { address: '', port: 1, localAddress: '', localPort: 1 });
  for (let at = 0; at === 0 || at < input.length; at += step) {
    piece = input.subarray(at, at + step);
    if (stream === 0 && at + step >= input.length) quic.state = 'ended';
    if (at === 0) connection.onOpened(stream);
    else connection.onReadable(stream);
    connection.turn();
    if (isStopped) break;
  }
  const result = outcome === '' ? served : 'refused';
  connection.destroy();
  connection.afterTurn();
  return result;
}
