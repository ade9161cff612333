export class QueueFullError extends Error {}

/** Runs a few tasks at a time. Up to `maxWaiting` wait in order, and any more are rejected with QueueFullError. */
export class TaskQueue {
  private free: number;
  private readonly maxWaiting: number;
  private readonly waiting: (() => void)[] = [];

  constructor(maxRunning: number, maxWaiting: number) {
    this.free = maxRunning;
    this.maxWaiting = maxWaiting;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.free > 0) this.free--;
    else if (this.waiting.length < this.maxWaiting) await new Promise<void>((resolve) => this.waiting.push(resolve));
    else throw new QueueFullError('too many tasks are waiting');
    try {
      return await task();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free++;
      else next();
    }
  }
}
