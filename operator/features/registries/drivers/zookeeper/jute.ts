// Jute, the serialization of ZooKeeper's protocol: big-endian numbers, and bytes, strings and lists with their length in
// front. A frame is one message with its length in front. Every length comes from the server, so each is checked before
// anything is allocated.

/** ZooKeeper's own limit is 1 MiB, which large sites raise for long lists of children. */
export const maxFrameBytes = 16 * 1024 * 1024;

/** The bytes violate ZooKeeper's protocol, and the connection is no longer usable. */
export class JuteError extends Error {}

/** A number is an int and a bigint is a long. */
export type Field = number | bigint | boolean | string | Buffer;

export function frameOf(...fields: readonly Field[]): Buffer {
  return encode(Buffer.concat(fields.map(encode)));
}

function encode(field: Field): Buffer {
  if (typeof field === 'boolean') return Buffer.of(field ? 1 : 0);
  if (typeof field === 'string') return encode(Buffer.from(field));
  if (typeof field === 'object') return Buffer.concat([encode(field.length), field]);
  const bytes = Buffer.alloc(typeof field === 'number' ? 4 : 8);
  if (typeof field === 'number') bytes.writeInt32BE(field);
  else bytes.writeBigInt64BE(field);
  return bytes;
}

/** Reads the fields of one frame in order. Throws a JuteError if the frame does not hold them. */
export class JuteReader {
  private readonly frame: Buffer;
  private offset = 0;

  constructor(frame: Buffer) {
    this.frame = frame;
  }

  int(): number {
    return this.take(4).readInt32BE();
  }

  long(): bigint {
    return this.take(8).readBigInt64BE();
  }

  /** Null, which has the length -1, is read as empty. */
  bytes(): Buffer {
    const length = this.int();
    return this.take(length === -1 ? 0 : length);
  }

  string(): string {
    return this.bytes().toString();
  }

  strings(): string[] {
    const count = this.int();
    if (count < -1) throw new JuteError(`a list has ${count} items`);
    const items = [];
    while (items.length < count) items.push(this.string());
    return items;
  }

  private take(length: number): Buffer {
    const left = this.frame.length - this.offset;
    if (length < 0 || length > left) throw new JuteError(`a field has ${length} bytes, but ${left} are left`);
    this.offset += length;
    return this.frame.subarray(this.offset - length, this.offset);
  }
}

/** Splits a stream into frames. */
export class FrameSplitter {
  private chunks: Buffer[] = [];
  private size = 0;
  /** Chunks are joined only once this many bytes have arrived, so a large frame is copied once. */
  private needed = 4;

  /** Returns the frames that `chunk` completes, without their lengths. */
  push(chunk: Buffer): Buffer[] {
    this.chunks.push(chunk);
    this.size += chunk.length;
    if (this.size < this.needed) return [];
    let rest = Buffer.concat(this.chunks);
    const frames = [];
    while (rest.length >= (this.needed = rest.length < 4 ? 4 : 4 + lengthOf(rest))) {
      frames.push(rest.subarray(4, this.needed));
      rest = rest.subarray(this.needed);
    }
    this.chunks = [rest];
    this.size = rest.length;
    return frames;
  }
}

function lengthOf(bytes: Buffer): number {
  const length = bytes.readInt32BE();
  if (length < 0 || length > maxFrameBytes) {
    throw new JuteError(`a message claims ${length} bytes, and the limit is ${maxFrameBytes}`);
  }
  return length;
}
