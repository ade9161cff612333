// What a client has received and a rule has not read yet.

/** This only catches hangs, so it is far above what a busy machine needs. */
const timeoutMs = 15_000;

export class Inbox<T> {
  private readonly items: T[] = [];
  private wake: (() => void) | null = null;

  put(item: T): void {
    this.items.push(item);
    this.wake?.();
  }

  /** `what` names the awaited item in the error. */
  async take(what: string): Promise<T> {
    if (this.items.length === 0) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, timeoutMs);
      this.wake = resolve;
      await promise;
      clearTimeout(timer);
    }
    const item = this.items.shift();
    if (item === undefined) throw new Error(`expected ${what}, but nothing arrived within ${timeoutMs / 1000} s`);
    return item;
  }
}
