// Group commits. One transaction is under way at a time, and all changes that are made meanwhile form the next one.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Answer } from '../store/store.ts';
import type { StoreFile } from './file.ts';
import { Journal } from './journal.ts';

/** Changes that nobody waits for, such as a subscriber's PUBACK, join another commit or are written after this time. */
const lazyMs = 100;

export class Commits {
  readonly journal = new Journal(() => {
    this.#timer ??= setTimeout(() => void this.stored(), lazyMs).unref();
  });
  readonly #file: Pick<StoreFile, 'write'>;
  readonly #onFailure: (error: unknown) => void;
  /** Set while the journal has changes. */
  #timer: NodeJS.Timeout | undefined;
  /** The transaction that is under way. One that has failed stays, so that nothing is confirmed after it. */
  #current: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(file: Pick<StoreFile, 'write'>, onFailure: (error: unknown) => void) {
    this.#file = file;
    this.#onFailure = onFailure;
  }

  /** Resolves when all changes so far are on the disk. Undefined if they already are. */
  stored(): Promise<void> | undefined {
    if (this.#timer === undefined) return this.#current;
    if (this.#next === undefined) {
      this.#next = this.#commit();
      this.#next.catch(this.#onFailure);
    }
    return this.#next;
  }

  answer<T>(result: T): Answer<T> {
    return this.stored()?.then(() => result) ?? result;
  }

  async #commit(): Promise<void> {
    await this.#current;
    // The packets of this turn of the event loop join the batch.
    await nextTurn();
    clearTimeout(this.#timer);
    this.#current = this.#next;
    this.#timer = this.#next = undefined;
    const batch = this.journal.take();
    if (batch.length > 0) await this.#file.write(batch);
    this.#current = undefined;
  }
}
