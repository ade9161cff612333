// The messages of Nacos's gRPC API. Every call carries the same protobuf message, whose body is JSON:
//
//   Payload  { Metadata metadata = 2; Any body = 3 }     Any { bytes value = 2 }
//   Metadata { string type = 3; map<string, string> headers = 7 }
//
// These few fields do not justify a protobuf library.

export interface Payload {
  /** The Java class of the body, such as `SubscribeServiceRequest`. */
  readonly type: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** A compression flag and a length stand before each gRPC message. */
const prefixBytes = 5;
const wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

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
  const head = [(number << 3) | wire.bytes];
  let length = value.length;
  for (; length > 0x7f; length >>>= 7) head.push((length & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...head, length]), value]);
}

function decode(message: Buffer): Payload {
  const metadata = last(message, 2);
  const headers = all(metadata, 7).map((entry) => [last(entry, 1).toString(), last(entry, 2).toString()] as const);
  const json = last(last(message, 3), 2).toString();
  const body: unknown = json === '' ? {} : JSON.parse(json);
  return { type: last(metadata, 3).toString(), headers: Object.fromEntries(headers), body };
}

function last(message: Buffer, number: number): Buffer {
  return all(message, number).at(-1) ?? Buffer.alloc(0);
}

/** Returns the values of a length-delimited field, and skips all other fields. */
function all(message: Buffer, number: number): Buffer[] {
  const values: Buffer[] = [];
  let at = 0;
  const varint = (): number => {
    for (let value = 0, factor = 1; factor < 2 ** 70; factor *= 128) {
      const byte = message[at++];
      if (byte === undefined) break;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new Error('the message has an invalid number');
  };
  while (at < message.length) {
    const tag = varint();
    const type = tag % 8;
    if (type === wire.varint) varint();
    else if (type === wire.fixed64) at += 8;
    else if (type === wire.fixed32) at += 4;
    else if (type === wire.bytes) {
      const length = varint();
      if (Math.floor(tag / 8) === number) values.push(message.subarray(at, at + length));
      at += length;
    } else throw new Error(`the message has the unknown wire type ${type}`);
  }
  if (at > message.length) throw new Error('the message ends inside a field');
  return values;
}
