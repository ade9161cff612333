// Message framing for both ends of the push stream: a 4-byte big-endian length, then that many bytes of JSON. The
// decoder handles any chunking, rejects an oversized message before its payload arrives, and returns only messages that
// match the schema for their direction. It does not depend on sockets.

import { z } from 'zod';
import { maxMessageBytes } from './messages.ts';

const lengthBytes = 4;

/** The bytes cannot be decoded, and the stream is no longer usable. */
export class FramingError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'FramingError';
  }
}

/** Throws if the message exceeds the size limit. Splitting it is the caller's job. */
export function encodeMessage(message: { readonly type: string }): Buffer {
  const text = JSON.stringify(message);
  const size = Buffer.byteLength(text);
  if (size > maxMessageBytes) throw new RangeError(`message ${message.type} has ${size} bytes`);
  const bytes = Buffer.allocUnsafe(lengthBytes + size);
  bytes.writeUInt32BE(size, 0);
  bytes.write(text, lengthBytes);
  return bytes;
}

/** Default limit on the bytes that a decoder keeps allocated between messages. */
const usuallyKept = 64 * 1024;

export class MessageDecoder<T> {
  private readonly schema: z.ZodType<T>;
  private readonly limit: number;
  private readonly kept: number;
  /** The bytes from `start` to `end` belong to incomplete messages, including their length prefixes. */
  private bytes = empty;
  private start = 0;
  private end = 0;

  /** `kept` is the number of bytes that stay allocated. Raise it for a stream with many large messages. */
  constructor(schema: z.ZodType<T>, limit = maxMessageBytes, kept = usuallyKept) {
    this.schema = schema;
    this.limit = limit;
    this.kept = kept;
  }

  /** Returns the messages that `chunk` completes. Throws a FramingError, after which the decoder must not be used. */
  push(chunk: Buffer): T[] {
    this.append(chunk);
    const messages: T[] = [];
    for (;;) {
      if (this.end - this.start < lengthBytes) break;
      const length = this.bytes.readUInt32BE(this.start);
      if (length > this.limit) throw new FramingError(`message of ${length} bytes, at most ${this.limit} are allowed`);
      const from = this.start + lengthBytes;
      if (this.end < from + length) break;
      messages.push(this.parse(this.bytes.toString('utf8', from, from + length)));
      this.start = from + length;
    }
    if (this.start < this.end) return messages;
    this.start = 0;
    this.end = 0;
    if (this.bytes.length > this.kept) this.bytes = empty;
    return messages;
  }

  /** Copies into a reused buffer. Chunks kept until the end of their message would all become garbage at once. */
  private append(chunk: Buffer): void {
    const size = this.end - this.start;
    if (this.end + chunk.length > this.bytes.length) {
      const needed = size + chunk.length;
      const target =
        needed <= this.bytes.length ? this.bytes : Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.bytes.length));
      this.bytes.copy(target, 0, this.start, this.end);
      this.bytes = target;
      this.start = 0;
      this.end = size;
    }
    chunk.copy(this.bytes, this.end);
    this.end += chunk.length;
  }

  private parse(text: string): T {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      throw new FramingError('message is not JSON', { cause: error });
    }
    const schema = text.length < bulkLength ? this.schema : compiled(this.schema);
    const parsed = schema.safeParse(value);
    if (!parsed.success) {
      const issue = parsed.error.issues[0];
      throw new FramingError(`message violates the protocol: ${issue?.path.join('.') ?? ''} ${issue?.message ?? ''}`);
    }
    return parsed.data;
  }
}

/** A compiled schema validates several times as fast. Compiling it pays for messages with hundreds of units. */
const bulkLength = maxMessageBytes / 2;
const compiledSchemas = new WeakMap<z.ZodType, z.ZodType>();

function compiled<T>(schema: z.ZodType<T>): z.ZodType<T> {
  // Compiling does not change the type.
  return compiledSchemas.getOrInsertComputed(schema, () => z.compile(schema)) as z.ZodType<T>;
}

const empty = Buffer.alloc(0);
