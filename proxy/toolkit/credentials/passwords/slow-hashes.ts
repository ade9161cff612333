// Sends a data thread's password checks to a hash thread, one at a time. Each caller has its own queue and the queues
// take turns, so a flood of wrong passwords at one caller does not starve the others.
//
// The hash thread starts with the first password and stops after a minute without any.

import { Worker } from 'node:worker_threads';
import { type HashQuestion, hashThreadRole } from './hash-thread.ts';

/** The queue limit per caller: about three seconds of bcrypt. */
export const maxWaiting = 32;
const idleMs = 60_000;

interface Question extends HashQuestion {
  readonly done: (isSame: boolean | null) => void;
}

export class SlowHashes {
  private readonly queues = new Map<object, Question[]>();
  private running: Question | null = null;
  private worker: Worker | null = null;
  private idle: NodeJS.Timeout | null = null;

  /** Null if the password was not checked, because the queue is full or the thread has failed. */
  isPassword(asker: object, password: string, stored: string): Promise<boolean | null> {
    const queue = this.queues.get(asker) ?? [];
    if (queue.length >= maxWaiting) return Promise.resolve(null);
    this.queues.set(asker, queue);
    return new Promise((done) => {
      queue.push({ password, stored, done });
      this.next();
    });
  }

  private next(): void {
    if (this.running !== null) return;
    for (const [asker, queue] of this.queues) {
      const question = queue.shift();
      // The caller moves to the back of the line, or is removed if its queue is empty.
      this.queues.delete(asker);
      if (question === undefined) continue;
      if (queue.length > 0) this.queues.set(asker, queue);
      this.ask(question);
      return;
    }
    this.idle = setTimeout(() => this.stop(), idleMs).unref();
  }

  private ask(question: Question): void {
    if (this.idle !== null) clearTimeout(this.idle);
    this.idle = null;
    this.running = question;
    this.worker ??= this.start();
    this.worker.postMessage({ password: question.password, stored: question.stored } satisfies HashQuestion);
  }

  private start(): Worker {
    const own = import.meta.url;
    const entry = own.endsWith('.ts') ? new URL('hash-thread.ts', own) : (process.argv[1] ?? new URL(own));
    const worker = new Worker(entry, {
      workerData: { role: hashThreadRole },
      resourceLimits: { maxOldGenerationSizeMb: 64, maxYoungGenerationSizeMb: 8 },
    });
    worker.unref();
    worker.on('message', (isSame: boolean) => this.settle(isSame));
    // An error is followed by the exit, after which the next check starts another thread.
    worker.on('error', () => {});
    worker.on('exit', () => {
      if (this.worker !== worker) return;
      this.worker = null;
      this.settle(null);
    });
    return worker;
  }

  private settle(isSame: boolean | null): void {
    const { running } = this;
    this.running = null;
    running?.done(isSame);
    this.next();
  }

  private stop(): void {
    const { worker } = this;
    this.worker = null;
    void worker?.terminate();
  }
}

/** One per thread. */
export const slowHashes = new SlowHashes();
