// The file of an SQLite store, as the data thread sees it: a thread of its own (thread.ts) that answers in order.

import { Worker } from 'node:worker_threads';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Batch, Rows, Value } from './format.ts';
import type { Reply, Request } from './thread.ts';

/** Distinguishes this thread from others that run the same bundle. */
export type SqliteThreadRole = 'easegress-sqlite-thread';

/** A disk that takes longer for one request counts as failed. */
const timeoutMs = 60_000;

export class StoreFile {
  /** The size of the file, not counting the write-ahead log. */
  bytes = 0;
  readonly #worker: Worker;
  readonly #asked: ((reply: Reply) => void)[] = [];
  #fault: string | undefined;

  constructor() {
    const own = import.meta.url;
    const entry = own.endsWith('.ts') ? new URL('thread.ts', own) : (process.argv[1] ?? new URL(own));
    this.#worker = new Worker(entry, {
      workerData: { role: 'easegress-sqlite-thread' satisfies SqliteThreadRole },
      resourceLimits: { maxYoungGenerationSizeMb: 8 },
    });
    this.#worker.on('message', (reply: Reply) => this.#asked.shift()?.(reply));
    this.#worker.on('error', (error) => this.#fail(messageOf(error)));
    this.#worker.on('exit', () => this.#fail('its thread has ended'));
  }

  /** Creates and locks the file. Rejects without changing it if it is damaged or has another format. */
  async open(file: string): Promise<void> {
    await this.#ask({ type: 'open', file });
  }

  async read<Table extends keyof Rows>(table: Table, take: (row: Rows[Table]) => void): Promise<void> {
    for (let rows; (rows = await this.#ask({ type: 'read', table })).length > 0;) {
      // The thread has checked the version of the format.
      for (const row of rows) take(row as Rows[Table]);
    }
  }

  /** Resolves when the whole batch is on the disk. */
  write(batch: Batch): Promise<unknown> {
    return this.#ask({ type: 'write', batch });
  }

  /** Never rejects. What was committed is safe even if the file cannot be closed. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#ask({ type: 'close' })]);
    // A thread that hangs in the kernel would never end.
    void this.#worker.terminate();
  }

  #ask(request: Request): Promise<Value[][]> {
    if (this.#fault !== undefined) return Promise.reject(new Error(this.#fault));
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.#fail(`its disk has not responded for ${timeoutMs / 1000} s`), timeoutMs);
      this.#asked.push((reply) => {
        clearTimeout(timer);
        if ('fault' in reply) return reject(new Error(reply.fault));
        this.bytes = reply.fileBytes;
        resolve(reply.rows);
      });
      this.#worker.postMessage(request);
    });
  }

  #fail(fault: string): void {
    this.#fault ??= fault;
    for (const settle of this.#asked.splice(0)) settle({ fault });
  }
}
