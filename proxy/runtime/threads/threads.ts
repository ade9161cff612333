// The main thread's view of the data threads. Changes are applied in two phases, so that no thread serves what another
// cannot. A thread that exits or is stuck is restarted, and gets the whole table before it listens. Changes and the
// initial sync of new threads run one at a time, in one queue.
//
//   starting ──ready──▶ filling ──committed──▶ serving
//      ▲                                          │ ends
//      └──────────── back-off ────────────────────┘      more than 3 crashes in a minute: fatal

import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { Rejection, WireUnit } from '#proxy/common/contract/messages.ts';
import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import { sumOfCuts, type Cut } from '#proxy/protocols/exchange/cut.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { contain, endThread } from '#proxy/common/process/contain.ts';
import type { ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import type { Ejection } from '#proxy/upstream/health/outliers.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import { Thread } from './thread-handle.ts';
import type { FromThread, PrepareStep, ToThread } from './thread-messages.ts';
import type { ThreadPort } from './thread-port.ts';
import { type ApplyOutcome, type Dependents, runTwoPhases } from './two-phases.ts';
import { startWatchdog, stuckSeconds } from './watchdog.ts';

/** After the deadline of a shutdown, a thread still closes its features and logs. One that takes longer is terminated. */
const maxOverrunMs = 5000;

export interface ThreadGroupOptions {
  readonly count: number;
  readonly start: (index: number) => ThreadPort;
  /** The whole table as one change. */
  readonly full: (index: number) => PrepareStep;
  /** 1 + the index, in its change, of the unit that the thread is building or crashed on; 0 = none. */
  readonly building?: (index: number) => number;
  /** A number that changes for as long as the thread's event loop turns. */
  readonly ticks?: ((index: number) => number) | undefined;
  /** While this is true, no thread counts as stuck. */
  readonly isDebugged?: () => boolean;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly timer: Timer;
  /** Called for every thread that exits unexpectedly. */
  readonly lost: (index: number) => void;
  /** Called with the name of a filter event that its schema does not list. */
  readonly nameEvent?: (series: string, event: number, name: string) => void;
  readonly ejected?: (upstream: string, ejection: Ejection) => void;
  readonly failures?: (failures: readonly ServerFailures[]) => void;
  readonly part?: (index: number, topic: TopicName, values: FleetValues) => void;
  readonly meshNeeded?: () => void;
  /** Returns the memory of a filter's shared data, or why there is none. */
  readonly openTable?: (request: TableRequest) => SharedArrayBuffer | string;
  /** Called when too many threads have crashed, or a stuck one cannot be ended. The process should exit too. */
  readonly fatal: (error: Error) => void;
}

export interface ThreadObserver {
  /** The result of missingUnits() may have changed. */
  review(): void;
  /** `culprits` are the units in whose code the thread was stuck; null if they are unknown. */
  threadEnded(culprits: readonly string[] | null): void;
}

const maxEndsPerMinute = 3;
const firstBackOffMs = 100;
const maxBackOffMs = 5_000;
const minuteMs = 60_000;
const gatherTimeoutMs = 1_500;

export class ThreadGroup implements AsyncDisposable {
  /** Number of thread restarts since the process started. */
  restarts = 0;
  /** Handlers for the messages that filters send to the main thread with `sendToMain`, by subject. */
  readonly listeners = new Map<string, (value: never) => void>();
  observer: ThreadObserver | null = null;
  private readonly options: ThreadGroupOptions;
  private readonly threads: Thread[];
  /** The hashes of accepted units on which a starting thread got stuck, by name. */
  private readonly blockingUnits = new Map<string, string>();
  private readonly timers = new Set<() => void>();
  private ends: number[] = [];
  private lastId = 0;
  private queue: Promise<void> = Promise.resolve();
  private closing = false;
  /** While a change is applied, a crash caused by one of its units becomes the outcome, and main rejects that unit. */
  private applying = false;
  /**
   * True after a stuck thread has interrupted a change. New threads then get no listeners until that change is applied.
   * Otherwise a client that repeats its request could block each new thread before the repaired filter arrives.
   */
  private defersListeners = false;
  private starting: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];

  constructor(options: ThreadGroupOptions) {
    this.options = options;
    this.threads = Array.from({ length: options.count }, (_, index) => this.startThread(index, firstBackOffMs));
  }

  get serving(): number {
    return this.threads.filter((thread) => thread.serving).length;
  }

  busySeconds(): number[] {
    return this.threads.map(({ port }) => port.busyMs() / 1000);
  }

  /** Resolves when every thread is serving; rejects if threads keep crashing. */
  started(): Promise<void> {
    if (this.serving === this.threads.length) return Promise.resolve();
    return new Promise((resolve, reject) => this.starting.push({ resolve, reject }));
  }

  /**
   * Applies one change in two phases. `step` gives each thread its part. `accepted` is called before the group does
   * anything else, so that a thread started later gets a table that includes the change. `dependents` returns the units
   * that must not be committed without those that the threads have rejected.
   */
  apply(
    step: (index: number) => PrepareStep,
    accepted: (rejected: readonly Rejection[]) => void,
    dependents?: Dependents,
  ): Promise<ApplyOutcome> {
    return this.enqueue(async () => {
      this.applying = true;
      const serving = this.threads.filter((thread) => thread.serving);
      const outcome = await this.runTwoPhases(serving, step, dependents).finally(() => (this.applying = false));
      if (!outcome.died && !outcome.isAborted) accepted(outcome.rejected);
      if (outcome.died && serving.some(({ isStuck }) => isStuck)) this.defersListeners = true;
      return outcome;
    });
  }

  /** Must follow the last attempt to apply a change. Gives the listeners to threads that have started without them. */
  async openListeners(): Promise<void> {
    if (!this.defersListeners) return;
    this.defersListeners = false;
    await this.enqueue(async () => {
      for (const thread of this.threads.filter(({ serving, listens }) => serving && !listens)) {
        thread.listens = true;
        await this.addUnits(thread, ({ kind }) => kind === 'listener');
      }
    });
  }

  /** The units of the table that a restarted thread has failed to build. Later changes may have replaced them. */
  missingUnits(): string[] {
    return this.threads.flatMap(({ missingUnits }) => [...missingUnits]);
  }

  /** Offers a unit of the table again to the threads that lack it. */
  restore(unit: string): Promise<void> {
    return this.enqueue(async () => {
      for (const thread of this.threads.filter(({ serving, missingUnits }) => serving && missingUnits.has(unit)))
        await this.addUnits(thread, ({ name }) => name === unit);
    });
  }

  /** Posts to every thread, including those in their initial sync. Ports preserve the order. */
  post(message: ToThread): void {
    for (const thread of this.threads) thread.port.post(message);
  }

  /** Resolves with what the threads aborted at the deadline. A thread that exits meanwhile reports nothing. */
  async drain(graceMs: number, deadlineMs: number): Promise<Cut> {
    this.closing = true;
    const drained = this.threads
      .filter((thread) => thread.serving)
      .map((thread) => {
        thread.port.post({ type: 'drain', graceMs, deadlineMs });
        const cancel = this.options.timer(graceMs + deadlineMs + maxOverrunMs, () => {
          this.options.log.error({ thread: thread.index, answer: 'drained' }, 'data thread does not respond');
          void thread.port.terminate();
        });
        return thread.wait('drained').finally(cancel);
      });
    const answers = await Promise.all(drained);
    return sumOfCuts(answers.flatMap((answer) => (answer?.type === 'drained' ? [answer.cut] : [])));
  }

  /** The heap and resources of each serving thread, in order. */
  async measure(): Promise<Readonly<Record<string, number>>[]> {
    const answers = this.threads
      .filter((thread) => thread.serving)
      .map((thread) => {
        const answer = thread.wait('stats');
        thread.port.post({ type: 'measure' });
        return answer;
      });
    return (await Promise.all(answers)).flatMap((answer) => (answer?.type === 'stats' ? [answer.values] : []));
  }

  /** Live states of all serving threads. A thread that is too busy to answer is left out. */
  async states(): Promise<UnitState[]> {
    const answers = await this.gather('states', (id) => ({ type: 'states', id }));
    return answers.flatMap((answer) => (answer?.type === 'states' ? answer.states : []));
  }

  /** What the `answers` of each serving thread return. A thread that is too busy to answer is left out. */
  async ask<T>(question: string, input: unknown, timeoutMs = gatherTimeoutMs): Promise<T[]> {
    const answers = await this.gather('answer', (id) => ({ type: 'ask', id, question, input }), timeoutMs);
    // Threads run the same program, so the caller knows the type.
    return answers.flatMap((one) => (one?.type === 'answer' && one.value !== undefined ? [one.value as T] : []));
  }

  /** Crashes the thread with an uncaught error. */
  crash(index: number): void {
    this.threads[index]?.port.post({ type: 'crash' });
  }

  /** Terminates a thread from outside. */
  async kill(index: number): Promise<void> {
    await this.threads[index]?.port.terminate();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closing = true;
    for (const cancel of this.timers) cancel();
    this.timers.clear();
    await Promise.all(this.threads.map((thread) => thread.port.terminate()));
  }

  private async gather(
    type: 'states' | 'answer',
    question: (id: number) => ToThread,
    timeoutMs = gatherTimeoutMs,
  ): Promise<(FromThread | null)[]> {
    const id = ++this.lastId;
    const serving = this.threads.filter((thread) => thread.serving);
    const waiting = serving.map((thread) => thread.wait(`${type} ${id}`));
    const cancel = this.options.timer(timeoutMs, () => {
      for (const thread of serving) thread.receive(`${type} ${id}`, null);
    });
    for (const { port } of serving) port.post(question(id));
    const answers = await Promise.all(waiting);
    cancel();
    return answers;
  }

  private enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.queue.then(task);
    this.queue = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }

  private runTwoPhases(
    threads: readonly Thread[],
    step: (index: number) => PrepareStep,
    dependents?: Dependents,
  ): Promise<ApplyOutcome> {
    return runTwoPhases(threads, { id: ++this.lastId, step, dependents, building: this.options.building });
  }

  private startThread(index: number, backOffMs: number): Thread {
    const { start, now, timer, log } = this.options;
    const port = start(index);
    const thread = new Thread({ index, port, isRestarted: this.restarts > 0, startedAt: now(), backOffMs, timer, log });
    port.onMessage = (message) => contain({ work: 'feature', thread: index }, () => this.receive(thread, message));
    port.onExit = (error) => this.ended(thread, error);
    return thread;
  }

  private watch(thread: Thread): void {
    const { ticks, building, timer } = this.options;
    if (ticks === undefined) return;
    thread.stopWatchdog = startWatchdog({
      timer,
      progress: () => `${ticks(thread.index)} ${building?.(thread.index)}`,
      onStuck: () => void this.endStuck(thread),
    });
  }

  private async endStuck(thread: Thread): Promise<void> {
    const { isDebugged, log, fatal } = this.options;
    // A thread stops publishing ticks at the end of a shutdown, and drain() has its own deadline.
    if (this.closing || isDebugged?.() === true) return;
    // The thread was terminated a period ago and is still there. Terminating a worker cannot interrupt a system call.
    if (thread.isStuck) return fatal(new Error('a data thread is stuck in a system call, and cannot be restarted'));
    thread.isStuck = true;
    const { units = null, ...code } = (await thread.port.stuckPlace?.()) ?? {};
    thread.stuckUnits = units;
    log.error({ thread: thread.index, seconds: stuckSeconds, ...code }, 'data thread is stuck; restarting it');
    await thread.port.terminate();
  }

  private receive(thread: Thread, message: FromThread): void {
    switch (message.type) {
      case 'ready':
        this.watch(thread);
        this.enqueue(() => this.fill(thread)).catch(endThread);
        return;
      case 'log':
        this.options.log[message.level]({ thread: thread.index, ...message.fields }, message.message);
        return;
      case 'ejected':
        this.options.ejected?.(message.upstream, message.ejection);
        return;
      case 'failures':
        this.options.failures?.(message.failures);
        return;
      case 'meshNeeded':
        this.options.meshNeeded?.();
        return;
      case 'notice':
        // Threads run the same program, so the listener knows the type.
        return this.listeners.get(message.subject)?.(message.value as never);
      case 'part':
        this.options.part?.(thread.index, message.topic, message.values);
        return;
      case 'openTable': {
        const table = this.options.openTable?.(message.request) ?? 'there is no shared data here';
        thread.port.post({ type: 'table', id: message.id, table });
        return;
      }
      case 'event':
        this.options.nameEvent?.(message.series, message.event, message.name);
        return;
      case 'prepared':
      case 'committed':
      case 'states':
      case 'answer':
        thread.receive(`${message.type} ${message.id}`, message);
        return;
      case 'drained':
      case 'stats':
        thread.receive(message.type, message);
        return;
      default:
        message satisfies never;
    }
  }

  private async fill(thread: Thread): Promise<void> {
    const { log } = this.options;
    thread.listens = !this.defersListeners;
    const isWanted = ({ kind, name, hash }: WireUnit): boolean =>
      (thread.listens || kind !== 'listener') && this.blockingUnits.get(name) !== hash;
    const rejected = await this.addUnits(thread, isWanted);
    if (rejected === null) return;
    if (rejected.length > 0) {
      const units = rejected.map((rejection) => rejection.unit);
      const reason = rejected[0]?.diagnostics[0]?.message;
      log.error({ thread: thread.index, units, reason }, 'data thread started without some units');
    }
    thread.serving = true;
    if (thread.isRestarted) log.info({ thread: thread.index }, 'data thread is serving again');
    if (this.serving < this.threads.length) return;
    for (const { resolve } of this.starting.splice(0)) resolve();
  }

  /** Gives one thread a part of the table. Returns the units that it could not build, or null if it has ended. */
  private async addUnits(thread: Thread, isWanted: (unit: WireUnit) => boolean): Promise<readonly Rejection[] | null> {
    const isStarting = !thread.serving;
    const full = this.options.full(thread.index);
    const upserts = full.change.upserts.filter(isWanted);
    const outcome = await this.runTwoPhases([thread], () => ({ ...full, change: { ...full.change, upserts } }));
    if (outcome.died) {
      // A unit that blocks a starting thread would block every successor too, and no repair could ever be applied.
      const blocking = isStarting && thread.isStuck && upserts.find(({ name }) => name === outcome.unit);
      if (!blocking) return null;
      this.blockingUnits.set(blocking.name, blocking.hash);
      this.options.log.error(
        { unit: blocking.name },
        'a unit blocks new data threads; they omit it until it is edited',
      );
      return null;
    }
    for (const { name } of upserts) thread.missingUnits.delete(name);
    for (const { unit } of outcome.rejected) thread.missingUnits.add(unit);
    this.observer?.review();
    return outcome.rejected;
  }

  private ended(thread: Thread, error: Error | null): void {
    thread.end();
    if (this.closing) return;
    const { log, now, fatal, timer, lost } = this.options;
    lost(thread.index);
    this.observer?.threadEnded(thread.stuckUnits);
    const time = now();
    // A crash caused by a unit leads to that unit's rejection, so it cannot repeat forever. One client that retries can block
    // all threads at once, and that must not end the process.
    const explained = thread.isStuck || (this.applying && (this.options.building?.(thread.index) ?? 0) > 0);
    this.ends = [...this.ends.filter((end) => time - end < minuteMs), ...(explained ? [] : [time])];
    const backOffMs = time - thread.startedAt > minuteMs ? firstBackOffMs : thread.backOffMs;
    if (!thread.isStuck) log.error({ thread: thread.index, err: error, backOffMs }, 'data thread ended');
    if (this.ends.length > maxEndsPerMinute) {
      const failure = new Error(`${this.ends.length} data threads ended within a minute`, { cause: error });
      for (const { reject } of this.starting.splice(0)) reject(failure);
      fatal(failure);
      return;
    }
    const cancel = timer(backOffMs, () => {
      this.timers.delete(cancel);
      this.restarts++;
      this.threads[thread.index] = this.startThread(thread.index, Math.min(backOffMs * 2, maxBackOffMs));
    });
    this.timers.add(cancel);
  }
}
