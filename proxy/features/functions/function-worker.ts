// One worker thread of a revision, seen from the main thread: its calls, and the watchdog that ends an endless loop.
//
//   starting ─▶ ready ◀──▶ blocked ─▶ ended          `retire()`: no new calls, and ended after the last one
//
// A thread that does not return to its event loop is blocked. Calls that it has not started go back to the queue. If it stays
// blocked for the function's time limit, it is terminated. A call that merely waits too long costs no worker.

import { Worker } from 'node:worker_threads';
import type { FunctionContent, RunnerFailure } from '#proxy/common/contract/units/function-unit.ts';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { WorkerBodies } from './bodies.ts';
import type { Call, CallHolder } from './call.ts';
import { FetchBroker } from './fetch-broker.ts';
import type { FunctionLog } from './function-log.ts';
import { functionNetwork } from './network.ts';
import { workerUrl } from './program.ts';
import { type ConnectOutcome, SocketBroker } from './socket-broker.ts';
import { cell, type FromWorker, type LocatedMessage, type ToWorker, type WorkerData } from './worker/messages.ts';

const mebibyte = 1024 * 1024;
/** Less than the ten seconds within which a runner must acknowledge a change. */
const loadMs = 5000;
const blockedAfterMs = 500;
const idlePingMs = 1000;
/** Allowance for garbage that accumulates in the heap and in buffers while a collection runs. */
const slackBytes = 96 * mebibyte;
/** The heap grows by 40 % before a collection starts. */
const heapSlack = 1.5;
const youngMb = 16;
/**
 * V8's own limit is well above the function's, and only stops loops that are too slow to respond to `checkMemory`. If
 * one allocation exceeds it by over 16 MB, as a growing array does, V8 aborts the whole process, not just the worker.
 */
const hardLimitAboveMb = 512;

export interface WorkerOptions {
  /** See program.ts. */
  readonly modules: Readonly<Record<string, string>>;
  readonly policy: ConnectPolicy;
  /** The default memory limit of a function, in bytes. */
  readonly functionMemory: number;
  /** Files and folders that all functions may read. */
  readonly allowRead: readonly string[];
  readonly allowProcesses: boolean;
}

export type EndReason = 'idle' | 'loadFailed' | 'blocked' | 'outOfMemory' | 'exited';

export interface WorkerOwner {
  readonly content: FunctionContent;
  readonly code: string;
  readonly log: FunctionLog;
  /** Milliseconds between its last two calls. */
  readonly callGap: number;
  loaded(): void;
  /** The function has tried to open a connection. */
  connected(outcome: ConnectOutcome): void;
  /** The worker may have room for a call. */
  freed(): void;
  /** Calls that the worker has not started, oldest first. */
  takeBack(calls: readonly Call[]): void;
  /** `fault` is set if it never loaded the function. */
  ended(worker: FunctionWorker, reason: EndReason, fault: LocatedMessage | null): void;
}

export class FunctionWorker implements CallHolder {
  state: 'starting' | 'ready' | 'blocked' | 'ended' = 'starting';
  retired = false;
  /** The thread runs until V8 has stopped it, which is some time after `ended`. */
  running = true;
  /** When it last had a call, or was started. */
  usedAt = performance.now();
  readonly sockets: SocketBroker;
  readonly owner: WorkerOwner;
  private readonly thread: Worker;
  private readonly memory: number;
  private readonly cells = new Int32Array(new SharedArrayBuffer(8));
  private readonly calls = new Map<number, Call>();
  private readonly bodies: WorkerBodies;
  private readonly broker: FetchBroker;
  private lastId = 0;
  private loadTimer: NodeJS.Timeout | undefined;
  private ping = { number: 0, claimed: 0, at: 0 };

  constructor(owner: WorkerOwner, options: WorkerOptions) {
    const { namespace, name, revision, invoke, triggers, env, memory, confined } = owner.content;
    const { modules, policy, allowRead, allowProcesses } = options;
    this.owner = owner;
    this.memory = memory === 0 ? options.functionMemory : memory;
    const granted = [
      ...(allowRead.length > 0 ? ['fs', 'fs/promises'] : []),
      ...(allowProcesses ? ['child_process'] : []),
    ];
    const data: WorkerData = {
      namespace,
      name,
      revision,
      invoke,
      triggers,
      env,
      granted,
      code: owner.code,
      cells: this.cells,
    };
    this.thread = new Worker(workerUrl, {
      name: `${namespace}/${revision}`,
      workerData: { ...data, modules },
      // Node would take options from the function's NODE_OPTIONS, permissions among them.
      env: {},
      execArgv: [
        '--permission',
        '--no-warnings',
        ...allowRead.map((path) => `--allow-fs-read=${path}`),
        ...(allowProcesses ? ['--allow-child-process'] : []),
      ],
      resourceLimits: {
        maxOldGenerationSizeMb: (this.memory * heapSlack) / mebibyte + hardLimitAboveMb,
        maxYoungGenerationSizeMb: youngMb,
      },
    });
    const post = (message: ToWorker, transfer?: readonly ArrayBuffer[]): void =>
      this.thread.postMessage(message, transfer);
    this.bodies = new WorkerBodies(post);
    const network = functionNetwork(policy, confined ? namespace : null, () => owner.content.timeout);
    this.broker = new FetchBroker({ network, limits: () => owner.content, bodies: this.bodies, post });
    const destinations = (): readonly string[] | undefined => owner.content.destinations;
    this.sockets = new SocketBroker({ network, destinations, count: (outcome) => owner.connected(outcome), post });
    this.thread.on('message', (message: FromWorker) => this.guarded(message));
    this.thread.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ERR_WORKER_OUT_OF_MEMORY') this.outOfMemory();
      else this.end('exited', `the worker has failed: ${error.message}`);
    });
    this.thread.on('exit', (code) => {
      this.running = false;
      this.end('exited', `the function called process.exit(${code})`);
    });
  }

  get load(): number {
    return this.calls.size;
  }

  take(call: Call): void {
    // The shared cell is 32 bits wide.
    if (++this.lastId === 2 ** 30) this.retired = true;
    call.id = this.lastId;
    call.holder = this;
    this.usedAt = performance.now();
    this.calls.set(call.id, call);
    const message = call.message();
    if (message.body === true && call.body !== null && 'start' in call.body) this.bodies.offer(call.id, call.body);
    this.thread.postMessage(message);
  }

  giveUp(call: Call, timedOut: boolean): void {
    const { id } = call;
    this.thread.postMessage({ type: 'abort', id, timedOut } satisfies ToWorker);
    // If the client disconnects, the call keeps its slot until the function returns, because `concurrency` counts
    // running calls.
    if (!timedOut) return;
    const fields = { requestId: call.requestId, timeoutMs: this.owner.content.timeout };
    this.owner.log.write('warn', fields, 'function call has reached its time limit');
    this.release(id, 'the time limit of the function is over');
  }

  retire(): void {
    this.retired = true;
    if (this.calls.size === 0) this.end('idle', '');
  }

  /** The watchdog. `now`: `performance.now()`. */
  look(now: number): void {
    this.sockets.closeUnlisted();
    if (this.state === 'starting' || this.state === 'ended') return;
    if (this.calls.size > 0) this.usedAt = now;
    const claimed = Atomics.load(this.cells, cell.claimed);
    const { ping } = this;
    if (Atomics.load(this.cells, cell.pong) === ping.number) {
      this.state = 'ready';
      if (this.calls.size === 0 && now - ping.at < idlePingMs) return;
      this.ping = { number: (ping.number + 1) | 0, claimed, at: now };
      this.thread.postMessage({ type: 'ping', number: this.ping.number } satisfies ToWorker);
    } else if (claimed !== ping.claimed) {
      // The ping is queued behind calls, and the worker is making progress on them.
      this.ping = { ...ping, claimed, at: now };
    } else if (now - ping.at >= Math.max(blockedAfterMs, this.owner.content.timeout)) {
      this.end(
        'blocked',
        'the function has blocked its worker for longer than its time limit, as an endless loop does',
      );
    } else if (now - ping.at >= blockedAfterMs && this.state === 'ready') {
      this.state = 'blocked';
      ping.claimed = this.lastId;
      this.returnUnstarted();
    }
  }

  /** V8 responds through an interrupt, so this works even during an endless loop. Buffers are not part of the heap. */
  async checkMemory(): Promise<void> {
    // It rejects if the thread is not running.
    const heapStats = await this.thread.getHeapStatistics().catch(() => null);
    if (heapStats === null) return;
    const heapIsFull = heapStats.used_heap_size > this.memory * heapSlack + slackBytes;
    if (heapIsFull || heapStats.external_memory > this.memory + slackBytes) this.outOfMemory();
  }

  /** `text` gives the cause if the reason is a fault. */
  end(reason: EndReason, text: string, fault: LocatedMessage = { text, line: 0, column: 0 }): void {
    if (this.state === 'ended') return;
    const loading = this.state === 'starting' && reason !== 'idle';
    this.state = 'ended';
    clearTimeout(this.loadTimer);
    void this.thread.terminate();
    if (!loading && text !== '') this.owner.log.located('error', fault, 'ended a worker of the function');
    this.owner.ended(this, reason, loading ? fault : null);
    this.returnUnstarted();
    const failure: RunnerFailure = reason === 'outOfMemory' ? 'OutOfMemory' : 'WorkerEnded';
    for (const [id, call] of this.calls) {
      call.fail(failure);
      this.release(id, 'the worker has ended');
    }
    this.broker[Symbol.dispose]();
    this.sockets[Symbol.dispose]();
  }

  private outOfMemory(): void {
    const limit = `${Math.round(this.memory / mebibyte)} MiB`;
    this.end('outOfMemory', `the function has used more than ${limit}; use less, or raise \`resources.limits.memory\``);
  }

  private returnUnstarted(): void {
    const claimed = Atomics.exchange(this.cells, cell.claimed, this.lastId);
    const calls = [...this.calls.values()].filter(({ id }) => id > claimed);
    for (const { id } of calls) {
      this.calls.delete(id);
      this.bodies.withdraw(id);
    }
    this.owner.takeBack(calls);
  }

  /** The function shares its thread with the code that posts messages, and can make that post anything. */
  private guarded(message: FromWorker): void {
    try {
      if (this.state !== 'ended') this.receive(message);
    } catch (error) {
      this.end('exited', `the worker has sent an invalid message: ${String(error)}`);
    }
  }

  private receive(message: FromWorker): void {
    switch (message.type) {
      case 'answer': {
        const { id, answer } = message;
        this.calls.get(id)?.answer(answer, answer.body === true ? this.bodies.take(id, answer.length) : null);
        return message.done ? this.release(id, 'the call has ended') : undefined;
      }
      case 'failed':
        return this.calls.get(message.id)?.fail(message.failure, message.detail);
      case 'done':
        return this.release(message.id, 'the call has ended');
      case 'pull':
      case 'cancel':
      case 'chunk':
      case 'end':
        return this.bodies.receive(message);
      case 'fetch':
        return this.broker.send(message);
      case 'abortFetch':
        return this.broker.abort(message.id);
      case 'socket':
        return this.sockets.receive(message);
      case 'log':
        return this.writeLog(message);
      case 'loading':
        this.loadTimer ??= setTimeout(() => this.end('loadFailed', `loading takes over ${loadMs / 1000} s`), loadMs);
        return;
      case 'loaded':
        clearTimeout(this.loadTimer);
        this.state = 'ready';
        return this.owner.loaded();
      case 'loadFailed':
        return this.end('loadFailed', message.fault.text, message.fault);
      default:
        return message satisfies never;
    }
  }

  private writeLog(message: Extract<FromWorker, { type: 'log' }>): void {
    const { log } = this.owner;
    const { level, event, requestId, dropped } = message;
    log.dropped += dropped;
    log.located(level, message, event === 'output' ? 'function output' : 'function failed', requestId);
  }

  private release(id: number, reason: string): void {
    const call = this.calls.get(id);
    if (call === undefined) return;
    this.calls.delete(id);
    this.bodies.close(id, reason);
    call.end();
    if (this.retired) this.retire();
    this.owner.freed();
  }
}
