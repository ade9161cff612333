import { Refusal } from '#proxy/common/process/http-server.ts';

/** Runs a few tasks at a time. A bounded number wait in order, and any more are rejected. */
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
    else throw new Refusal(429, 'The operator is busy. Try again in a moment.');
    try {
      return await task();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free++;
      else next();
    }
  }
}
