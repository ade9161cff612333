// Shares the thread between the connections of a broker and everything else in it, such as HTTP.
// One turn of the event loop does a bounded amount of reading and writing. The rest waits in order for the next turn.
// Writes always wait for the end of the turn, so that all packets for one client leave in one system call.

/** About 500 small packets, or 128 KiB. */
const workPerTurn = 512;
/** A backlog of writes gets as much time as all other work took since the last turn, within these limits. */
const writingMs = { least: 0.2, maxMs: 2 };

export class TurnScheduler {
  #work = workPerTurn;
  #scheduled = false;
  /** When the last turn ended, if it left writers waiting. */
  #yieldedAt = Infinity;
  readonly #readers = new Queue<{ takeTurn(): void }>();
  readonly #writers = new Queue<{ flush(): void }>();

  get exhausted(): boolean {
    return this.#work <= 0;
  }

  /** Accounts for one packet that was received or sent. */
  spend(bytes: number): void {
    this.#work -= 1 + (bytes >> 8);
  }

  readLater(reader: { takeTurn(): void }): void {
    this.#readers.push(reader);
    this.#schedule();
  }

  writeLater(writer: { flush(): void }): void {
    this.#writers.push(writer);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(this.#run);
  }

  readonly #run = (): void => {
    this.#work = workPerTurn;
    for (let left = this.#readers.length; left > 0 && !this.exhausted; left--) this.#readers.shift()?.takeTurn();
    let now = performance.now();
    const end = now + Math.min(Math.max(now - this.#yieldedAt, writingMs.least), writingMs.maxMs);
    for (let left = this.#writers.length; left > 0 && now < end; left--) {
      this.#writers.shift()?.flush();
      now = performance.now();
    }
    this.#yieldedAt = this.#writers.length > 0 ? now : Infinity;
    this.#scheduled = false;
    if (this.#readers.length + this.#writers.length > 0) this.#schedule();
  };
}

/** `Array.prototype.shift` takes linear time on long arrays. */
class Queue<T> {
  #front: T[] = [];
  #back: T[] = [];

  get length(): number {
    return this.#front.length + this.#back.length;
  }

  push(item: T): void {
    this.#back.push(item);
  }

  shift(): T | undefined {
    if (this.#front.length === 0) {
      this.#front = this.#back.toReversed();
      this.#back = [];
    }
    return this.#front.pop();
  }
}
