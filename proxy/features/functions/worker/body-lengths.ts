// Tracks which streams have a known length. A web stream does not know its length, but many servers refuse a body
// without `Content-Length`, and clients need it to show progress. As in Cloudflare Workers, a body keeps its length
// until code transforms it.

import { Readable } from 'node:stream';
import { bytesOf } from './bodies.ts';

/** A number of bytes, or `inMemory` for a stream that can be read to its end without waiting. */
export type BodyLength = number | 'inMemory';

export const unknownLength = -1;

const lengths = new WeakMap<object, BodyLength>();

/** `body` is anything that a Request or Response accepts as one. */
export function lengthOf(body: unknown): BodyLength {
  if (typeof body !== 'object' || body === null || !(Symbol.asyncIterator in body)) return 'inMemory';
  const length = lengths.get(body);
  return length === undefined || Readable.isDisturbed(body as Readable) ? unknownLength : length;
}

export function withLength<Stream extends object | null>(stream: Stream, length: BodyLength): Stream {
  if (stream !== null && length !== unknownLength) lengths.set(stream, length);
  return stream;
}

/** Passes bytes on unchanged. It is a global of Cloudflare Workers, like FixedLengthStream. */
class IdentityTransformStream extends TransformStream<unknown, Uint8Array> {
  constructor() {
    super({ transform: (chunk, out) => out.enqueue(bytesOf(chunk)) });
  }
}

/** Declares the length of a stream, and fails if the actual length differs. */
class FixedLengthStream extends TransformStream<unknown, Uint8Array> {
  constructor(declaredLength: number | bigint) {
    const length = Number(declaredLength);
    if (!Number.isSafeInteger(length) || length < 0) throw new TypeError(`${declaredLength} is not a number of bytes`);
    let left = length;
    super({
      transform(chunk, out) {
        const bytes = bytesOf(chunk);
        left -= bytes.length;
        if (left < 0) throw new TypeError(`a FixedLengthStream of ${length} bytes got more`);
        out.enqueue(bytes);
      },
      flush() {
        if (left > 0) throw new TypeError(`a FixedLengthStream of ${length} bytes got only ${length - left}`);
      },
    });
    withLength(this.readable, length);
  }
}

/** Makes the copies of a body keep its length. */
export function installBodyLengths(): void {
  Object.assign(globalThis, { IdentityTransformStream, FixedLengthStream });
  for (const prototype of [Request.prototype, Response.prototype]) {
    wrap<Request | Response, Request | Response>(prototype, 'clone', (message, clone) => {
      const length = lengthOf(message.body);
      const copy = clone();
      for (const { body } of [message, copy]) withLength(body, length);
      return copy;
    });
  }
  wrap<object, object[]>(ReadableStream.prototype, 'tee', (stream, tee) => {
    const length = lengthOf(stream);
    return tee().map((branch) => withLength(branch, length));
  });
  wrap<Blob, object>(Blob.prototype, 'stream', ({ size }, stream) => withLength(stream(), size));
}

/** Replaces a method that has no parameters. */
function wrap<Self extends object, Result>(
  prototype: Self,
  name: string,
  around: (self: Self, original: () => Result) => Result,
): void {
  const method = Reflect.get(prototype, name) as (this: Self) => Result;
  Reflect.set(prototype, name, function (this: Self) {
    return around(this, () => method.call(this));
  });
}
