// Controls the thread of the well-behaved backend.

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export class HonestOrigin implements AsyncDisposable {
  readonly http1Port: number;
  private readonly worker: Worker;

  private constructor(worker: Worker, http1Port: number) {
    this.worker = worker;
    this.http1Port = http1Port;
  }

  static async start(): Promise<HonestOrigin> {
    const worker = new Worker(new URL('honest-origin-thread.ts', import.meta.url));
    const [port] = (await once(worker, 'message')) as [number];
    return new HonestOrigin(worker, port);
  }

  /** The number of requests for /hostile since the last call. */
  async hostile(): Promise<number> {
    const answered = once(this.worker, 'message') as Promise<[number]>;
    this.worker.postMessage(null);
    return (await answered)[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.worker.terminate();
  }
}
