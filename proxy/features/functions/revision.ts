// One revision of a function in a runner: its queue and its workers. A worker starts as soon as the load requires it,
// and ends when it has not been needed for `idleTimeout`.

import { usualMaxWorkers, type FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import type { Body, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { Call, type CallHolder, type CallOutcome } from './call.ts';
import { FunctionLog } from './function-log.ts';
import type { EndReason, FunctionWorker, WorkerOwner } from './function-worker.ts';
import { javaScriptOf } from './program.ts';
import type { ConnectOutcome } from './socket-broker.ts';
import type { LocatedMessage } from './worker/messages.ts';
import type { Workers } from './workers.ts';

const maxWaiting = 1024;
/** A function that always loops must not get more and more threads. */
const maxBlockedThreads = 2;
/** After a worker has failed to load the function, the next one starts this much later. */
const reloadMs = 1000;
const rateWindowMs = 1000;

export class Revision implements WorkerOwner, CallHolder {
  /** Only the fields that `runsSameCode` ignores may change. */
  content: FunctionContent;
  readonly code: string;
  readonly log: FunctionLog;
  /** Why the last worker failed to load it; `` = it loaded, or no worker has tried yet. */
  fault = '';
  /** True once it is replaced or removed. It then keeps no idle workers. */
  closing = false;
  readonly outcomes = new Map<CallOutcome, number>();
  readonly endings = new Map<EndReason, number>();
  readonly connects = new Map<ConnectOutcome, number>();
  starts = 0;
  callGap = 0;
  readonly workers = new Set<FunctionWorker>();
  readonly queue = new Set<Call>();
  private readonly pool: Workers;
  /** Index n: when the load last required exactly n workers. */
  private readonly neededAt: number[] = [];
  private startsAt = 0;
  private calledAt: number | null = null;
  private loading: PromiseWithResolvers<void> | null = null;
  private readonly rate = { since: performance.now(), calls: 0, perSecond: 0 };

  constructor(content: FunctionContent, pool: Workers) {
    this.content = content;
    this.pool = pool;
    const module = javaScriptOf(content);
    this.log = new FunctionLog(pool.log, content, 'code' in module ? module : undefined);
    this.code = 'code' in module ? module.code : '';
    if ('code' in module) return;
    this.fault = this.log.describe(module);
    this.startsAt = Infinity;
  }

  /** Resolves when a worker has tried to load the function; `fault` then has the result. */
  load(): Promise<void> {
    const loaded = [...this.workers].some(({ state }) => state !== 'starting');
    if (loaded || this.startsAt === Infinity) return Promise.resolve();
    this.loading ??= Promise.withResolvers();
    const { promise } = this.loading;
    if (this.workers.size === 0) {
      this.pool.makeRoom();
      this.startWorker();
    }
    return promise;
  }

  call(exchange: Exchange, body: Buffer | Body | null): void {
    const call = new Call(exchange, body, { limits: this.content, count: this.count });
    const now = performance.now();
    this.callGap = now - (this.calledAt ?? now);
    this.calledAt = now;
    this.rate.calls++;
    const worker = this.queue.size === 0 ? this.freeWorker() : null;
    if (worker !== null) worker.take(call);
    else if (this.queue.size >= maxWaiting) return refuseCall(call, 'Overloaded');
    else this.enqueue(call);
    this.scaleUp(now);
  }

  /** Called ten times a second. */
  look(now: number): void {
    const { rate } = this;
    if (now - rate.since >= rateWindowMs) {
      rate.perSecond = (rate.calls * 1000) / (now - rate.since);
      rate.since = now;
      rate.calls = 0;
    }
    for (const worker of this.workers) worker.look(now);
    this.freed();
    const wanted = this.scaleUp(now);
    const since = now - this.content.scale.idleTimeout;
    const keep = this.closing
      ? wanted
      : Math.max(
          wanted,
          this.neededAt.findLastIndex((at) => at > since),
        );
    const serving = [...this.workers].filter(({ state, retired }) => state === 'ready' && !retired);
    for (const worker of serving.toSorted((a, b) => b.load - a.load).slice(keep)) worker.retire();
  }

  giveUp(call: Call): void {
    this.queue.delete(call);
    call.end();
  }

  loaded(): void {
    this.fault = '';
    this.neededAt[1] = performance.now();
    for (const call of this.queue) call.cold = true;
    this.settleLoad();
    this.freed();
  }

  connected(outcome: ConnectOutcome): void {
    this.connects.set(outcome, (this.connects.get(outcome) ?? 0) + 1);
  }

  freed(): void {
    if (this.queue.size === 0) return;
    for (const call of this.queue) {
      const worker = this.freeWorker();
      if (worker === null) return;
      this.queue.delete(call);
      worker.take(call);
    }
  }

  takeBack(calls: readonly Call[]): void {
    const all = [...calls, ...this.queue];
    this.queue.clear();
    for (const call of all) {
      if (call.answered) call.end();
      else this.enqueue(call);
    }
    this.freed();
  }

  ended(worker: FunctionWorker, reason: EndReason, fault: LocatedMessage | null): void {
    this.workers.delete(worker);
    this.pool.forget(worker);
    this.endings.set(reason, (this.endings.get(reason) ?? 0) + 1);

    if (fault !== null) {
      const described = this.log.describe(fault);
      if (described !== this.fault) this.log.located('error', fault, 'cannot load the function');
      this.fault = described;
      this.startsAt = performance.now() + reloadMs;
      this.refuseWaiting();
    }
    this.settleLoad();
  }

  private readonly count = (outcome: CallOutcome): void => {
    this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
  };

  private enqueue(call: Call): void {
    call.holder = this;
    this.queue.add(call);
  }

  private settleLoad(): void {
    this.loading?.resolve();
    this.loading = null;
  }

  private refuseWaiting(): void {
    if (this.workers.size > 0) return;
    for (const call of this.queue) refuseCall(call, 'LoadFailed');
    this.queue.clear();
  }

  private freeWorker(): FunctionWorker | null {
    const { concurrency } = this.content;
    let best: FunctionWorker | null = null;
    for (const worker of this.workers) {
      if (worker.state !== 'ready' || worker.retired || (concurrency > 0 && worker.load >= concurrency)) continue;
      if (best === null || worker.load < best.load) best = worker;
    }
    return best;
  }

  /** Starts as many workers as the load requires, and returns that number. */
  private scaleUp(now: number): number {
    const wanted = this.wanted();
    this.neededAt[wanted] = now;
    if (now < this.startsAt) this.refuseWaiting();
    else {
      // Only waiting calls justify evicting another function's worker. Otherwise two functions with `scale.min` would
      // evict each other forever.
      while (this.workers.size < wanted && (this.queue.size > 0 ? this.pool.makeRoom() : this.pool.hasRoom)) {
        this.startWorker();
      }
    }
    return wanted;
  }

  private wanted(): number {
    const { scale, concurrency } = this.content;
    let load = this.queue.size;
    let blocked = 0;
    for (const worker of this.workers) {
      load += worker.load;
      if (worker.state === 'blocked') blocked++;
    }
    const demand = Math.max(
      Math.min(load, 1),
      (scale.metric === 'rps' ? this.rate.perSecond : load) / scale.target,
      concurrency === 0 ? 0 : load / concurrency,
      this.queue.size === 0 ? 0 : Math.min(blocked + 1, maxBlockedThreads),
    );
    const min = this.closing || this.fault !== '' ? 0 : scale.min;
    return Math.max(min, Math.min(Math.ceil(demand), scale.max === 0 ? usualMaxWorkers : scale.max));
  }

  private startWorker(): void {
    this.starts++;
    this.workers.add(this.pool.start(this));
  }
}

function refuseCall(call: Call, failure: 'Overloaded' | 'LoadFailed'): void {
  call.fail(failure);
  call.end();
}

/** Whether the workers of one version can serve the other. */
export function runsSameCode(a: FunctionContent, b: FunctionContent): boolean {
  const keyOf = ({ code, env, secretEnv, invoke, triggers, memory, confined }: FunctionContent): string =>
    JSON.stringify([code, env, secretEnv, invoke, triggers, memory, confined]);
  return keyOf(a) === keyOf(b);
}
