// Runs the firewall's jobs in its threads, which start when there is work. Four limits follow from the timeout:
//
//   half of it    the engine abandons an inspection, so that the requests behind it can still be served
//   four fifths   a request leaves the queue; under overload, the engine would otherwise only get those about to expire
//   all of it     a request gets an error, wherever it is; a thread that has been on one request that long is replaced
//   six times     the same for starting a thread and loading rules
//
// Rules that end a thread twice are refused for a minute, because each restart makes all other rules load again.

import type { Worker } from 'node:worker_threads';
import { LRUCache } from 'lru-cache';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { runLater } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Job, JobResult } from '#proxy/filters/waf/engine/messages.ts';
import type { FromFirewallThread, ToFirewallThread } from '#proxy/filters/waf/engine/thread.ts';
import { FirewallJobQueue, isLarge } from './queue.ts';

interface PoolOptions {
  readonly threads: number;
  readonly timeoutMs: number;
  readonly log: Log;
  readonly startThread: () => Worker;
}

interface Thread {
  readonly worker: Worker;
  job: Job | null;
  startedAt: number;
  /** 0 until the thread has finished its first job. */
  memoryBytes: number;
  cancelWatchdog: () => void;
}

const loadFactor = 6;

export class EnginePool implements AsyncDisposable {
  readonly queue = new FirewallJobQueue();
  loads = 0;
  restarts = 0;
  private readonly options: PoolOptions;
  private readonly threads = new Set<Thread>();
  private readonly waiting = new Map<Job, (result: JobResult) => void>();
  private readonly crashes = new LRUCache<string, number>({ max: 1000, ttl: 60_000 });
  private isClosed = false;

  constructor(options: PoolOptions) {
    this.options = options;
  }

  get memoryBytes(): number {
    return [...this.threads].reduce((sum, thread) => sum + thread.memoryBytes, 0);
  }

  async run(job: Job): Promise<JobResult> {
    const ms = this.options.timeoutMs * (job.request === undefined ? loadFactor : 1);
    const expire = () => this.settle(job, { error: `no verdict within ${ms} ms (--waf-timeout)` });
    const timers = [runLater(ms, expire), runLater(0.8 * ms, () => this.queue.remove(job) && expire())];
    const result = new Promise<JobResult>((resolve) => this.waiting.set(job, resolve));
    for (const dropped of this.queue.add(job)) this.settle(dropped, { error: 'the queue is full' });
    this.dispatch();
    return result.finally(() => timers.forEach((cancel) => cancel()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isClosed = true;
    for (const job of this.waiting.keys()) this.settle(job, { error: 'the proxy is stopping' });
    await Promise.all([...this.threads].map((thread) => this.stop(thread)));
  }

  private settle(job: Job, result: JobResult): void {
    this.queue.remove(job);
    this.waiting.get(job)?.(result);
    this.waiting.delete(job);
  }

  private dispatch(): void {
    while (!this.isClosed) {
      const idle = [...this.threads].find(({ job }) => job === null);
      if (idle === undefined && this.threads.size >= this.options.threads) return;
      // If there are several threads, one of them never takes a large request, so that small requests need not wait.
      const withLarge = [...this.threads].filter(({ job }) => job !== null && isLarge(job)).length;
      const job = this.queue.take({ onlySmall: withLarge >= Math.max(1, this.options.threads - 1) });
      if (job === undefined) return;
      if ((this.crashes.get(crashKey(job)) ?? 0) >= 2) {
        this.settle(job, { error: 'these rules have stopped the engine twice, and are suspended for a minute' });
        continue;
      }
      const thread = Object.assign(idle ?? this.start(), { job, startedAt: performance.now() });
      this.startWatchdog(thread, thread.memoryBytes === 0 ? loadFactor : 1);
      thread.worker.postMessage({ job, budgetMs: this.options.timeoutMs / 2 } satisfies ToFirewallThread);
    }
  }

  private start(): Thread {
    const worker = this.options.startThread();
    const thread: Thread = { worker, job: null, startedAt: 0, memoryBytes: 0, cancelWatchdog() {} };
    worker.on('message', (message: FromFirewallThread) => this.onMessage(thread, message));
    worker.on('error', (error) => this.replace(thread, `the engine has failed: ${messageOf(error)}`));
    worker.on('exit', () => this.replace(thread, 'the engine has stopped'));
    this.threads.add(thread);
    return thread;
  }

  private startWatchdog(thread: Thread, factor: number): void {
    thread.cancelWatchdog();
    thread.cancelWatchdog = runLater(factor * this.options.timeoutMs, () =>
      this.replace(thread, 'the engine is stuck'),
    );
  }

  private onMessage(thread: Thread, message: FromFirewallThread): void {
    if (!this.threads.has(thread)) return;
    if (message === 'loading') {
      this.loads++;
      return this.startWatchdog(thread, loadFactor);
    }
    thread.memoryBytes = message.memoryBytes;
    this.finish(thread, message.result);
    if (message.needsRestart) this.replace(thread, 'the engine is close to its memory limit');
    else this.dispatch();
  }

  private finish(thread: Thread, result: JobResult): void {
    thread.cancelWatchdog();
    if (thread.job === null) return;
    const engineMs = performance.now() - thread.startedAt;
    this.queue.charge(thread.job, engineMs);
    this.settle(thread.job, result.verdict === undefined ? result : { ...result, engineMs });
    thread.job = null;
  }

  private replace(thread: Thread, reason: string): void {
    if (!this.threads.has(thread)) return;
    const { job } = thread;
    this.restarts++;
    this.options.log.warn({ reason, filter: job?.filter }, 'replacing a thread of the firewall');
    if (job !== null) this.crashes.set(crashKey(job), (this.crashes.get(crashKey(job)) ?? 0) + 1);
    this.finish(thread, { error: reason });
    void this.stop(thread);
    this.dispatch();
  }

  private async stop(thread: Thread): Promise<void> {
    thread.cancelWatchdog();
    this.threads.delete(thread);
    await thread.worker.terminate();
  }
}

/** Crashes are counted per namespace, so that one tenant cannot get the same rules suspended for another. */
function crashKey({ tenant, digest }: Job): string {
  return `${tenant} ${digest}`;
}
