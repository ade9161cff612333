// A request body whose start is in a temporary file, and whose last bytes are in memory. It can be sent any number of
// times until it is released. A copy that is being read keeps the file open.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { CopiedBody } from '#proxy/protocols/exchange/repeatable-body.ts';
import { freeSlab, type Slab, takeSlab } from '#proxy/protocols/http/read-memory.ts';
import type { TemporaryFile } from './temporary-file.ts';

export class StoredBody extends CopiedBody {
  readonly length: number;
  readonly file: TemporaryFile;
  readonly tail: readonly Buffer[];
  readonly trailers: HeaderList | null;
  repeatable = true;

  /** Takes over the caller's reference to `file`, so the caller must not release the file. */
  constructor(file: TemporaryFile, tail: readonly Buffer[], trailers: HeaderList | null) {
    super();
    this.file = file;
    this.tail = tail;
    this.trailers = trailers;
    this.length = tail.reduce((sum, data) => sum + data.length, file.size);
  }

  copy(): Body {
    return new StoredCopy(this);
  }

  release(): void {
    if (this.repeatable) this.file.release();
    this.repeatable = false;
  }
}

/**
 * A copy remembers this many buffers that it has lent to its receiver. A receiver need not return buffers, so older
 * ones are left to the garbage collector.
 */
const maxLent = 4;

class StoredCopy implements Body {
  readonly length: number;
  private readonly body: StoredBody;
  /** Not null while this copy uses the file. */
  private sink: BodySink | null = null;
  private position = 0;
  private isPaused = false;
  private isReading = false;
  private isOver = false;
  private readonly lent: Slab[] = [];

  constructor(body: StoredBody) {
    this.body = body;
    this.length = body.length;
  }

  start(sink: BodySink): void {
    if (this.isOver) return;
    if (!this.body.repeatable) return sink.error(new ProxyError('Internal', 'the buffered request body is gone'));
    this.body.file.retain();
    this.sink = sink;
    this.readNext();
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.readNext();
  }

  cancel(): void {
    if (this.sink !== null) this.body.file.release();
    this.sink = null;
    this.isOver = true;
  }

  readonly recycle = (data: Buffer): void => {
    const at = this.lent.findIndex(({ memory }) => memory.buffer === data.buffer);
    if (at !== -1) for (const slab of this.lent.splice(at, 1)) freeSlab(slab);
  };

  private readNext(): void {
    if (this.sink === null || this.isPaused || this.isReading) return;
    const { file } = this.body;
    this.isReading = true;
    if (this.position === file.size) return this.sendTail();
    const slab = takeSlab();
    const data = slab.memory.subarray(0, file.size - this.position);
    file.read(data, this.position, (error) => {
      const { sink } = this;
      if (sink === null) return freeSlab(slab);
      if (error !== null) {
        this.cancel();
        return sink.error(new ProxyError('Internal', `cannot read the buffered request body: ${messageOf(error)}`));
      }
      this.position += data.length;
      if (this.lent.push(slab) > maxLent) this.lent.shift();
      sink.chunk(data);
      this.isReading = false;
      this.readNext();
    });
  }

  private sendTail(): void {
    for (const data of this.body.tail) this.sink?.chunk(data);
    const { sink } = this;
    this.cancel();
    sink?.end(this.body.trailers);
  }
}
