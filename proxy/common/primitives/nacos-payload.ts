// The messages of Nacos's gRPC API. Every call carries the same protobuf message, whose body is JSON:
//
//   Payload  { Metadata metadata = 2; Any body = 3 }     Any { bytes value = 2 }
//   Metadata { string type = 3; map<string, string> headers = 7 }
//
// These few fields do not justify a protobuf library.

import { bytesFields, encodeField, grpcMessage, grpcPrefixBytes, lastField } from './protobuf.ts';

export interface Payload {
  /** The Java class of the body, such as `SubscribeServiceRequest`. */
  readonly type: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** Returns the payload as one gRPC message. */
export function encodeFrame({ type, headers = {}, body }: Payload): Buffer {
  const entries = Object.entries(headers).map(([name, value]) =>
    encodeField(7, encodeField(1, name), encodeField(2, value)),
  );
  return grpcMessage(
    encodeField(2, encodeField(3, type), ...entries),
    encodeField(3, encodeField(2, JSON.stringify(body))),
  );
}

/** Collects the chunks of one gRPC stream and returns its payloads. */
export class FrameReader {
  readonly #maxBytes: number;
  #chunks: Buffer[] = [];
  #size = 0;
  #needed = grpcPrefixBytes;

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
    for (this.#needed = grpcPrefixBytes; rest.length >= grpcPrefixBytes; this.#needed = grpcPrefixBytes) {
      if (rest[0] !== 0) throw new Error('the message is compressed or is not gRPC');
      const length = rest.readUInt32BE(1);
      if (length > this.#maxBytes) throw new Error(`the message has ${length} bytes; the limit is ${this.#maxBytes}`);
      this.#needed = grpcPrefixBytes + length;
      if (rest.length < this.#needed) break;
      payloads.push(decode(rest.subarray(grpcPrefixBytes, this.#needed)));
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = [rest];
    this.#size = rest.length;
    return payloads;
  }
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
