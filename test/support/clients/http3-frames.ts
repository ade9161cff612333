// Frames of HTTP/3 for tests that need wrong ones too.

import { FrameReader, varints } from '#proxy/features/http3/protocol/frames.ts';
import { QpackDecoder } from '#proxy/features/http3/protocol/qpack.ts';

export type Field = readonly [name: string, value: string];

export function frame(type: number, payload: Buffer | string = ''): Buffer {
  return Buffer.concat([varints(type, Buffer.byteLength(payload)), Buffer.from(payload)]);
}

function literal(pattern: number, prefix: number, text: string): Buffer {
  const mask = 2 ** prefix - 1;
  const head = [pattern | Math.min(mask, text.length)];
  let rest = text.length - mask;
  for (; rest >= 128; rest >>= 7) head.push(128 | (rest & 127));
  return Buffer.concat([Buffer.from(rest < 0 ? head : [...head, rest]), Buffer.from(text, 'latin1')]);
}

export function headers(...fields: readonly Field[]): Buffer {
  const lines = fields.flatMap(([name, value]) => [literal(0x20, 3, name), literal(0, 7, value)]);
  return frame(1, Buffer.concat([Buffer.alloc(2), ...lines]));
}

export function pseudo(method = 'GET', path = '/', authority = 'a.test'): Field[] {
  return Object.entries({ ':method': method, ':scheme': 'https', ':authority': authority, ':path': path });
}

export const get = (path = '/', authority = 'a.test'): Buffer => headers(...pseudo('GET', path, authority));

/** The fields of all blocks, and the body as `body`. */
export function responseOf({ data }: { readonly data: Buffer }): Record<string, string> {
  const response: Record<string, string> = { body: '' };
  const field = (name: string, value: string): boolean => ((response[name] = value), true);
  new FrameReader({
    readDone: false,
    onFrame: () => 'whole',
    onPayload(type, payload) {
      if (type === 0) response['body'] += payload.toString('latin1');
      else new QpackDecoder().decode(payload, { field });
    },
  }).read(data);
  return response;
}
