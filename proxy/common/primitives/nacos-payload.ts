// The messages of Nacos's gRPC API. Every call carries the same protobuf message, whose body is JSON:
//
//   Payload  { Metadata metadata = 2; Any body = 3 }     Any { bytes value = 2 }
//   Metadata { string type = 3; map<string, string> headers = 7 }
//
// These few fields do not justify a protobuf library.

import { bytesFields, lastField, wireType } from './protobuf.ts';

export interface Payload {
  /** The Java class of the body, such as `SubscribeServiceRequest`. */
  readonly type: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** Each gRPC message is prefixed with a compression flag and a length. */
const prefixBytes = 5;

/** Returns the payload as one gRPC message. */
export function encodeFrame({ type, headers = {}, body }: Payload): Buffer {
  const entries = Object.entries(headers).map(([name, value]) => field(7, field(1, name), field(2, value)));
  const message = Buffer.concat([field(2, field(3, type), ...entries), field(3, field(2, JSON.stringify(body)))]);
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Collects the chunks of one gRPC stream and returns its payloads. */
export class FrameReader {
  readonly #maxBytes: number;
  #chunks: Buffer[] = [];
  #size = 0;
  #needed = prefixBytes;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the payloads that this chunk completes. Throws if one is malformed, compressed or too large. */
  push(chunk: Buffer): Payload[] {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    if (this.#size < this.#needed) return [];

    const payloads: Payload[] = [];
    let rest = Buffer.concat(this.#chunks);
    for (this.#needed = prefixBytes; rest.length >= prefixBytes; this.#needed = prefixBytes) {
      if (rest[0] !== 0) throw new Error('the message is compressed or is not gRPC');
      const length = rest.readUInt32BE(1);
      if (length > this.#maxBytes) throw new Error(`the message has ${length} bytes; the limit is ${this.#maxBytes}`);
      this.#needed = prefixBytes + length;
      if (rest.length < this.#needed) break;
      payloads.push(decode(rest.subarray(prefixBytes, this.#needed)));
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = [rest];
    this.#size = rest.length;
    return payloads;
  }
}

function field(number: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const value = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
  const head = [(number << 3) | wireType.bytes];
  let length = value.length;
  for (; length > 0x7f; length >>>= 7) head.push((length & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...head, length]), value]);
}

function decode(message: Buffer): Payload {
  const metadata = lastField(message, 2);
  const headers = bytesFields(metadata, 7).map(
    (entry) => [lastField(entry, 1).toString(), lastField(entry, 2).toString()] as const,
  );
  const json = lastField(lastField(message, 3), 2).toString();
  const body: unknown = json === '' ? {} : JSON.parse(json);
  return { type: lastField(metadata, 3).toString(), headers: Object.fromEntries(headers), body };
}
