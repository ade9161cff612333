// Keeps the gzip form of files in the FileServer's memory, so that a popular script is compressed once for each version.
// The first response streams as usual, and is recorded on its way to the client.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { gzipped } from '#proxy/toolkit/compression/gzip.ts';
import type { FileMemory, FoundFile } from './file-memory.ts';

const maxFileBytes = 8 * 1024 * 1024;
/** Recordings that are in progress in this thread. Each lasts as long as its client takes to read. */
const maxRecordings = 4;
let recordings = 0;

export class CompressedCopies {
  private readonly memory: FileMemory;
  private isDisposed = false;

  constructor(memory: FileMemory) {
    this.memory = memory;
  }

  /** Returns the gzip form of `body`, which must be the whole of `file`. */
  of(file: FoundFile, body: Body): Body {
    const { memory } = this;
    const key = `compressed ${file.place}`;
    const copy = memory.find(key, file.version);
    if (copy?.data) {
      body.cancel(null);
      const { data } = copy;
      memory.store(key, copy);
      return new BufferBody(data);
    }
    // A larger file would evict most of the others.
    if (file.size > Math.min(maxFileBytes, memory.limits.size / 2)) return gzipped(body);
    return new Recording(gzipped(body), (data) => {
      if (!this.isDisposed) memory.store(key, { ...file, size: data.length, data, usedAt: 0 });
    });
  }

  /** Responses that end later keep no copy, because nothing would free it. */
  dispose(): void {
    this.isDisposed = true;
  }
}

class Recording extends BodyRelay {
  private readonly recorded: (data: Buffer) => void;
  /** Null while this body is not one of the `recordings`. */
  private chunks: Buffer[] | null = null;

  constructor(source: Body, recorded: (data: Buffer) => void) {
    super(source);
    this.recorded = recorded;
  }

  override start(sink: BodySink): void {
    if (!this.over && recordings < maxRecordings) {
      recordings++;
      this.chunks = [];
    }
    super.start(sink);
  }

  override chunk(data: Buffer): void {
    this.chunks?.push(Buffer.from(data));
    super.chunk(data);
  }

  override end(trailers: HeaderList | null): void {
    if (this.chunks !== null) this.recorded(Buffer.concat(this.chunks));
    this.stop();
    super.end(trailers);
  }

  override error(cause: ProxyError): void {
    this.stop();
    super.error(cause);
  }

  override cancel(cause: ProxyError | null): void {
    this.stop();
    super.cancel(cause);
  }

  private stop(): void {
    if (this.chunks !== null) recordings--;
    this.chunks = null;
  }
}
