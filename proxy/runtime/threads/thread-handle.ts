// What the main thread knows of one data thread, from its start to its end, and the replies that it awaits from it.

import type { Timer } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { FromThread, ToThread } from './thread-messages.ts';
import type { ThreadPort } from './thread-port.ts';

interface ThreadParts {
  readonly index: number;
  readonly port: ThreadPort;
  /** This thread replaces one that exited. */
  readonly isRestarted: boolean;
  readonly startedAt: number;
  /** The pause before the next thread starts, if this one ends soon. */
  readonly backOffMs: number;
  readonly timer: Timer;
  readonly log: Log;
}

const lateMs = 30_000;

export class Thread {
  readonly index: number;
  readonly port: ThreadPort;
  readonly isRestarted: boolean;
  readonly startedAt: number;
  readonly backOffMs: number;
  serving = false;
  /** The thread has been given the listeners, so requests can reach it. */
  listens = true;
  /** The watchdog has terminated the thread, or is about to. */
  isStuck = false;
  /** The units in whose code the thread is stuck, if they are known. */
  stuckUnits: readonly string[] | null = null;
  /** The accepted units that the thread has failed to build. */
  readonly missingUnits = new Set<string>();
  stopWatchdog = (): void => {};
  private readonly parts: Pick<ThreadParts, 'timer' | 'log'>;
  private readonly waiting = new Map<string, (message: FromThread | null) => void>();
  private hasEnded = false;

  constructor({ index, port, isRestarted, startedAt, backOffMs, ...parts }: ThreadParts) {
    this.index = index;
    this.port = port;
    this.isRestarted = isRestarted;
    this.startedAt = startedAt;
    this.backOffMs = backOffMs;
    this.parts = parts;
  }

  /** Resolves with the thread's message that `reply` names, or with null if the thread ends first. */
  wait(reply: string): Promise<FromThread | null> {
    return this.hasEnded ? Promise.resolve(null) : new Promise((resolve) => this.waiting.set(reply, resolve));
  }

  /** Sends a step of a change. Ending a thread that is only busy would lose its connections, so there is no timeout. */
  request(message: ToThread, reply: string): Promise<FromThread | null> {
    const { timer, log } = this.parts;
    this.port.post(message);
    const cancel = timer(lateMs, () => log.warn({ thread: this.index, answer: reply }, 'data thread is late'));
    return this.wait(reply).finally(cancel);
  }

  receive(reply: string, message: FromThread | null): void {
    this.waiting.get(reply)?.(message);
    this.waiting.delete(reply);
  }

  end(): void {
    this.serving = false;
    this.hasEnded = true;
    this.stopWatchdog();
    this.missingUnits.clear();
    for (const reply of this.waiting.keys()) this.receive(reply, null);
  }
}
