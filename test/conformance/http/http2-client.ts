// The client for rows about HTTP/2. It sends raw frames, valid or not, and decodes the ones it receives. Field blocks
// are sent as plain literals, so any name and value is possible.

import { HpackDecoder } from '#proxy/protocols/http2/hpack/hpack-decoder.ts';
import { type Fields, fieldBlock, frame } from '#test/support/clients/http2-peer.ts';
import type { ClientSide } from './play.ts';

const type = { data: 0, headers: 1, reset: 3, settings: 4, goaway: 7, continuation: 9 } as const;
const endStream = 1;
const endHeaders = 4;
export const protocolError = 1;

const hello = `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frame(type.settings, 0, 0).toString('latin1')}`;
const acknowledgement = frame(type.settings, 1, 0).toString('latin1');

/** A request for a.test. A value of `undefined` removes the field. */
export function head(change: Readonly<Record<string, string | undefined>> = {}, more: Fields = []): Fields {
  const fields = { ':method': 'GET', ':scheme': 'http', ':path': '/', ':authority': 'a.test', ...change };
  const kept = Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const]));
  return [...kept, ...more];
}

/** A HEADERS frame. It ends the stream unless `open` is set. */
export function headers(stream: number, fields: Fields, open = false): string {
  return frame(type.headers, endHeaders | (open ? 0 : endStream), stream, fieldBlock(fields)).toString('latin1');
}

export function data(stream: number, body: string, end = true): string {
  return frame(type.data, end ? endStream : 0, stream, body).toString('latin1');
}

/** Sends `frames` after the preface, and waits until all `streams` or the connection have ended. */
export function http2Client(frames: string, streams: readonly number[] = [1]): (client: ClientSide) => Promise<void> {
  return async (client) => {
    await client.send(hello);
    await client.until(() => client.text.length >= 9);
    await client.send(acknowledgement + frames);
    await client.until(() => {
      const { ended, goaway } = readFrames(client.text);
      return goaway !== -1 || client.ended || streams.every((stream) => ended.has(stream));
    });
  };
}

export interface Frames {
  /** All statuses of each stream, starting with the interim statuses. */
  readonly statuses: ReadonlyMap<number, readonly number[]>;
  readonly bodies: ReadonlyMap<number, string>;
  /** RST_STREAM error codes. */
  readonly resets: ReadonlyMap<number, number>;
  /** Streams that have ended, normally or not. */
  readonly ended: ReadonlySet<number>;
  /** The GOAWAY error code, or -1 if none was received. */
  readonly goaway: number;
}

/** Parses what a client has received, one character per byte. A trailing partial frame is ignored. */
export function readFrames(text: string): Frames {
  const bytes = Buffer.from(text, 'latin1');
  const statuses = new Map<number, number[]>();
  const bodies = new Map<number, string>();
  const resets = new Map<number, number>();
  const ended = new Set<number>();
  const decoder = new HpackDecoder(4096);
  let goaway = -1;
  for (let at = 0; at + 9 <= bytes.length;) {
    const length = bytes.readUIntBE(at, 3);
    const [kind, flags, stream] = [bytes[at + 3] ?? 0, bytes[at + 4] ?? 0, bytes.readUInt32BE(at + 5)];
    const from = at + 9;
    at = from + length;
    if (at > bytes.length) break;
    if (kind === type.reset) resets.set(stream, bytes.readUInt32BE(from));
    if (kind === type.goaway) goaway = bytes.readUInt32BE(from + 4);
    if (kind === type.data) bodies.set(stream, (bodies.get(stream) ?? '') + bytes.toString('latin1', from, at));
    if (kind === type.headers) {
      const list = statuses.get(stream) ?? [];
      statuses.set(stream, list);
      const field = (name: string, value: string): boolean => {
        if (name === ':status') list.push(Number(value));
        return true;
      };
      decoder.decode(bytes, from, at, { field });
    }
    if (kind === type.reset || (kind <= type.headers && (flags & endStream) !== 0)) ended.add(stream);
  }
  return { statuses, bodies, resets, ended, goaway };
}
