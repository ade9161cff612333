// The data thread as filters see it, for state that is not bound to one build of one filter: what several filters share,
// what outlives an update, and what is exchanged with the fleet.

import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { OpenCounters } from '#proxy/common/process/counter-lease.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import type { Warn } from './rare-warning.ts';

export interface ThreadDeps {
  /** Zero-based. A thread that replaces a crashed thread takes over its index. */
  readonly index: number;
  readonly count: number;
  /** Monotonic milliseconds, the same in all threads. */
  readonly now: () => number;
  readonly timer: Timer;
  readonly shared: OpenCounters;
  readonly warn: Warn;
  /** Replaces this thread's part of a fleet topic. An empty part withdraws it. */
  readonly report: (topic: TopicName, values: FleetValues) => void;
  /** Sends a value to the main thread's listener for that subject. */
  readonly sendToMain?: (subject: string, value: unknown) => void;
}

export class DataThread {
  readonly deps: ThreadDeps;
  /** Handlers for the main thread's questions. Filters may add their own. */
  readonly answers: Record<string, (input: never) => unknown> = {};
  private readonly made = new Map<string, unknown>();
  private readonly listeners = new Map<TopicName, (values: FleetValues) => void>();

  constructor(deps: ThreadDeps) {
    this.deps = deps;
  }

  /** Returns this thread's singleton for the key. It lives as long as the thread. */
  once<T>(key: string, create: (thread: DataThread) => T): T {
    if (!this.made.has(key)) this.made.set(key, create(this));
    // A key belongs to one module, which always creates the same type.
    return this.made.get(key) as T;
  }

  /** Subscribes to what other threads and proxies report on a topic that is marked `forThreads`. */
  listens(topic: TopicName, listener: (values: FleetValues) => void): void {
    this.listeners.set(topic, listener);
  }

  receive(topic: TopicName, values: FleetValues): void {
    this.listeners.get(topic)?.(values);
  }
}
