// The main thread's view of the data threads. Changes are applied in two phases, so that no thread serves what another
// cannot. A thread that exits is restarted and gets the whole table before it listens. Changes and the initial sync of
// new threads run one at a time, in one queue.
//
//   starting ──ready──▶ filling ──committed──▶ serving
//      ▲                                          │ ends
//      └──────────── back-off ────────────────────┘      more than 3 ends in a minute: fatal

import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { Rejection } from '#proxy/common/contract/messages.ts';
import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import { sumOfCuts, type Cut } from '#proxy/protocols/exchange/cut.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { contain, endThread } from '#proxy/common/process/contain.ts';
import type { ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import type { Ejection } from '#proxy/upstream/health/outliers.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import type { FromThread, PrepareStep, ToThread } from './thread-messages.ts';
import type { ThreadPort } from './thread-port.ts';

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
  readonly ticks?: (index: number) => number;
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
  /** Called when too many threads have exited. The process should exit too. */
  readonly fatal: (error: Error) => void;
  /** A thread that stays on one unit for this long without responding, and whose event loop is stuck, is terminated. */
  readonly answerTimeoutMs?: number;
}

type Dependents = (rejected: readonly Rejection[]) => readonly Rejection[];

interface Thread {
  readonly index: number;
  /** This thread replaces one that exited. */
  readonly restarted: boolean;
  port: ThreadPort;
  serving: boolean;
  ended: boolean;
  /** Callbacks for the replies that the main thread awaits, by reply. They get null if the thread exits first. */
  readonly waiting: Map<string, (message: FromThread | null) => void>;
  startedAt: number;
  backOffMs: number;
}

/**
 * `died`: a thread crashed during the change, on the named unit if it is known. If it crashed in its commit after
 * another thread had committed, other threads already serve the change. That is not reported, and the next applied
 * change settles the state.
 */
export type ApplyOutcome =
  | { readonly died: false; readonly rejected: readonly Rejection[] }
  | { readonly died: true; readonly unit: string | null };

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
  private readonly options: ThreadGroupOptions;
  private readonly threads: Thread[];
  private readonly answerTimeoutMs: number;
  private readonly timers = new Set<() => void>();
  private ends: number[] = [];
  private lastId = 0;
  private queue: Promise<void> = Promise.resolve();
  private closing = false;
  /** While a change is applied, a crash caused by one of its units becomes the outcome, and main rejects that unit. */
  private applying = false;
  private starting: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];

  constructor(options: ThreadGroupOptions) {
    this.options = options;
    this.answerTimeoutMs = options.answerTimeoutMs ?? 30_000;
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
      if (!outcome.died) accepted(outcome.rejected);
      return outcome;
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
        return this.wait(thread, 'drained', graceMs + deadlineMs + maxOverrunMs);
      });
    const answers = await Promise.all(drained);
    return sumOfCuts(answers.flatMap((answer) => (answer?.type === 'drained' ? [answer.cut] : [])));
  }

  /** The heap and resources of each serving thread, in order. */
  async measure(): Promise<Readonly<Record<string, number>>[]> {
    const answers = this.threads
      .filter((thread) => thread.serving)
      .map((thread) => {
        const answer = this.wait(thread, 'stats', this.answerTimeoutMs);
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
    const waiting = serving.map((thread) => this.wait(thread, `${type} ${id}`, null));
    const cancel = this.options.timer(timeoutMs, () => {
      for (const thread of serving) thread.waiting.get(`${type} ${id}`)?.(null);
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

  private async runTwoPhases(
    threads: readonly Thread[],
    step: (index: number) => PrepareStep,
    dependents: Dependents = () => [],
  ): Promise<ApplyOutcome> {
    const id = ++this.lastId;
    const steps = threads.map((thread) => step(thread.index));
    const answers = await Promise.all(
      threads.map((thread, place) => {
        thread.port.post({ type: 'prepare', id, ...(steps[place] as PrepareStep) });
        return this.wait(thread, `prepared ${id}`, this.answerTimeoutMs);
      }),
    );
    if (answers.includes(null)) {
      for (const thread of threads) thread.port.post({ type: 'abort', id });
      return { died: true, unit: this.culprit(threads, steps, answers) };
    }
    const failed = union(answers.flatMap((answer) => (answer?.type === 'prepared' ? answer.rejected : [])));
    const rejected = [...failed, ...dependents(failed)];
    // One thread commits first, so that a change which crashes on commit takes down only that thread.
    const [ahead, ...others] = threads;
    const commits = ahead === undefined ? [] : [await this.commit(ahead, id, rejected)];
    if (commits.includes(null)) {
      for (const thread of others) thread.port.post({ type: 'abort', id });
      return { died: true, unit: this.culprit(threads.slice(0, 1), steps, commits) };
    }
    commits.push(...(await Promise.all(others.map((thread) => this.commit(thread, id, rejected)))));
    if (commits.includes(null)) return { died: true, unit: this.culprit(threads, steps, commits) };
    return { died: false, rejected };
  }

  private commit(thread: Thread, id: number, rejected: readonly Rejection[]): Promise<FromThread | null> {
    thread.port.post({ type: 'commit', id, rejected });
    return this.wait(thread, `committed ${id}`, this.answerTimeoutMs);
  }

  /** The unit on which a thread exited without responding. */
  private culprit(
    threads: readonly Thread[],
    steps: readonly PrepareStep[],
    answers: readonly (FromThread | null)[],
  ): string | null {
    for (const [place, { index }] of threads.entries()) {
      if (answers[place] !== null) continue;
      const unit = steps[place]?.change.upserts[(this.options.building?.(index) ?? 0) - 1];
      if (unit !== undefined) return unit.name;
    }
    return null;
  }

  private startThread(index: number, backOffMs: number): Thread {
    const port = this.options.start(index);
    const thread: Thread = {
      index,
      restarted: this.restarts > 0,
      port,
      serving: false,
      ended: false,
      waiting: new Map(),
      startedAt: this.options.now(),
      backOffMs,
    };
    port.onMessage = (message) => contain({ work: 'feature', thread: index }, () => this.receive(thread, message));
    port.onExit = (error) => this.ended(thread, error);
    return thread;
  }

  private receive(thread: Thread, message: FromThread): void {
    switch (message.type) {
      case 'ready':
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
        thread.waiting.get(`${message.type} ${message.id}`)?.(message);
        return;
      case 'drained':
      case 'stats':
        thread.waiting.get(message.type)?.(message);
        return;
      default:
        message satisfies never;
    }
  }

  private async fill(thread: Thread): Promise<void> {
    const outcome = await this.runTwoPhases([thread], this.options.full);
    if (outcome.died) return;
    if (outcome.rejected.length > 0) {
      const units = outcome.rejected.map((rejection) => rejection.unit);
      this.options.log.error({ thread: thread.index, units }, 'data thread started without some units');
    }
    thread.serving = true;
    if (thread.restarted) this.options.log.info({ thread: thread.index }, 'data thread is serving again');
    if (this.serving < this.threads.length) return;
    for (const { resolve } of this.starting.splice(0)) resolve();
  }

  private ended(thread: Thread, error: Error | null): void {
    thread.serving = false;
    thread.ended = true;
    for (const answer of thread.waiting.values()) answer(null);
    thread.waiting.clear();
    if (this.closing) return;
    const { log, now, fatal, timer, lost } = this.options;
    lost(thread.index);
    const time = now();
    // A crash caused by a unit leads to that unit's rejection, so it cannot repeat forever.
    const explained = this.applying && (this.options.building?.(thread.index) ?? 0) > 0;
    this.ends = [...this.ends.filter((end) => time - end < minuteMs), ...(explained ? [] : [time])];
    const backOffMs = time - thread.startedAt > minuteMs ? firstBackOffMs : thread.backOffMs;
    log.error({ thread: thread.index, err: error, backOffMs }, 'data thread ended');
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

  /** Resolves with the reply, or null if the thread exits first or is terminated for not replying. */
  private wait(thread: Thread, answer: string, timeoutMs: number | null): Promise<FromThread | null> {
    return new Promise((resolve) => {
      if (thread.ended) {
        resolve(null);
        return;
      }
      let cancel = (): void => undefined;
      const { building, ticks, log } = this.options;
      const progress = () => ({ unit: building?.(thread.index), ticks: ticks?.(thread.index) });
      const look = (before: ReturnType<typeof progress>): void => {
        if (timeoutMs === null) return;
        cancel = this.options.timer(timeoutMs, () => {
          const now = progress();
          if (now.unit !== before.unit) return look(now);
          // Ending a thread that is only busy would lose its connections, and add their load to the other threads.
          if (now.ticks !== before.ticks && !this.closing) {
            log.warn({ thread: thread.index, answer }, 'data thread is late, but still serves');
            return look(now);
          }
          log.error({ thread: thread.index, answer }, 'data thread does not respond');
          void thread.port.terminate();
        });
      };
      look(progress());
      thread.waiting.set(answer, (message) => {
        cancel();
        thread.waiting.delete(answer);
        resolve(message);
      });
    });
  }
}

/** One entry per unit, without duplicate findings from several threads. */
function union(all: readonly Rejection[]): Rejection[] {
  const byUnit = new Map<string, Rejection>();
  for (const rejection of all) if (!byUnit.has(rejection.unit)) byUnit.set(rejection.unit, rejection);
  return [...byUnit.values()];
}
