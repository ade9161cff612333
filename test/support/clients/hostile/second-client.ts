// Controls the thread of the well-behaved client.

import { Worker } from 'node:worker_threads';
import type { SecondClientStart, Span } from './second-client-thread.ts';

export class SecondClient implements AsyncDisposable {
  private readonly worker: Worker;

  constructor(workerData: SecondClientStart) {
    this.worker = new Worker(new URL('second-client-thread.ts', import.meta.url), { workerData });
  }

  /** Everything since the last call. */
  span(): Promise<Span> {
    const answered = new Promise<Span>((resolve) => this.worker.once('message', resolve));
    this.worker.postMessage({ type: 'span' });
    return answered;
  }

  /** Waits for `count` more responses, correct or not. */
  async answered(count: number): Promise<void> {
    const answered = new Promise((resolve) => this.worker.once('message', resolve));
    this.worker.postMessage({ type: 'answered', count });
    await answered;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.worker.terminate();
  }
}
