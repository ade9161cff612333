// The unfinished asynchronous calls of one function in this data thread. They live in memory only.
//
//   add ─▶ ready ─▶ running ─┬─▶ succeeded ──────────────┬─▶ callbacks ─▶ gone
//            ▲               ├─▶ failed for good, too old ┘
//            └─── paused ◀───┘                                cancel ─▶ gone, from any state before the callbacks

import { backOff } from '#proxy/common/primitives/back-off.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import { setRequestHeader } from '#proxy/protocols/exchange/copies.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { AsyncRun, resultOfFailure, type AsyncRequest, type AsyncResult } from './async-run.ts';
import { deliver, mayPass } from './callbacks.ts';
import { failures } from '../failures.ts';
import type { FunctionState } from '../function-state.ts';
import { liveGateOf, type Gate, type GateOwner } from '../gate.ts';
import { Slots } from '../slots.ts';
import { SlotQueue, type WaitingRequests } from '../slot-queue.ts';

/** Limit for all functions of a thread, capped at a quarter of its memory budget. One function may use half of it. */
export const maxAsyncBytes = 128 * 1024 * 1024;
const bytesOfCall = 1024;
const maxPauseMs = 300_000;
/** A call that has not run does not use up an attempt, and should start soon after the function recovers. */
const maxUnsentPauseMs = 5000;
const pauseAtShutdownMs = 100;

const cancelled = new ProxyError('UpstreamCancelled', 'the call was cancelled');

/** Each unfinished call retains its owner. */
export interface AsyncOwner extends GateOwner {
  retain(): void;
  release(): void;
}

interface AsyncCall extends AsyncRequest {
  /** The call's most recent settings, used if the function is removed. */
  gate: Gate;
  readonly expiresAt: number;
  bytes: number;
  readySince: number;
  attempts: number;
  pauses: number;
  startedAt: number;
  durationMs: number;
  last: AsyncResult | null;
  run: AsyncRun | null;
  cancelPause: (() => void) | null;
  cancelExpiry: () => void;
}

export class AsyncQueue implements WaitingRequests {
  readonly slots: Slots;
  private readonly owner: AsyncOwner;
  private readonly state: FunctionState;
  private readonly running: Slots;
  private readonly scheduler: SlotQueue;
  /** The calls that can still be cancelled. */
  private readonly calls = new Map<string, AsyncCall>();
  private readonly ready = new Set<AsyncCall>();
  /** Includes calls whose callbacks are in progress. */
  private unfinished = 0;
  private bytes = 0;
  /** The part of `bytes` that is used by results. */
  private resultBytes = 0;
  private flushed: PromiseWithResolvers<void> | null = null;

  constructor(owner: AsyncOwner) {
    const { title, thread, lease } = owner.state;
    this.owner = owner;
    this.state = owner.state;
    this.slots = new Slots(`function ${title} calls`, thread.deps, lease);
    this.running = new Slots(`function ${title} runs`, thread.deps, lease);
    this.scheduler = new SlotQueue(`function ${title} async turns`, thread, this, lease);
  }

  /** Returns the reason if there is no room, otherwise null. */
  add(gate: Gate, request: AsyncRequest): string | null {
    const { queue, maxAge } = gate.spec.async;
    const { thread } = this.state;
    const bytes = sizeOf(request);
    if (this.bytes + bytes > byteLimit() / 2 || thread.asyncBytes + bytes > byteLimit()) {
      return 'unfinished asynchronous calls have used up their memory';
    }
    if (!this.slots.take(queue)) return `the \`async.queue\` of ${queue} calls is full`;
    const call: AsyncCall = {
      ...request,
      gate,
      expiresAt: thread.deps.now() + durationMs(maxAge),
      bytes: 0,
      readySince: 0,
      attempts: 0,
      pauses: 0,
      startedAt: Date.now(),
      durationMs: 0,
      last: null,
      run: null,
      cancelPause: null,
      cancelExpiry: gate.scope.timer(durationMs(maxAge), () => this.expire(call)),
    };
    this.charge(call, bytes);
    this.calls.set(call.id, call);
    this.unfinished++;
    this.owner.retain();
    gate.count('accepted');
    this.makeReady(call);
    return null;
  }

  cancel(id: string): boolean {
    const call = this.calls.get(id);
    if (call === undefined) return false;
    this.stop(call);
    call.gate.count('cancelled');
    this.forget(call);
    return true;
  }

  settingsChanged(): void {
    const gate = liveGateOf(this.owner);
    for (const call of this.calls.values()) {
      if (gate !== null) call.gate = gate;
      else if (call.run === null) this.finish(call, resultOfFailure(failures.removed(call)));
    }
    this.scheduler.advanceSoon();
  }

  /** Calls use their remaining attempts without long pauses, so that receivers learn the outcome. */
  flush(): Promise<void> {
    if (this.unfinished === 0) return Promise.resolve();
    if (this.flushed !== null) return this.flushed.promise;
    this.flushed = Promise.withResolvers();
    const { thread, title } = this.state;
    thread.deps.warn({ function: title, calls: this.unfinished }, 'shutdown waits for asynchronous calls');
    for (const call of this.calls.values()) if (call.cancelPause !== null) this.makeReady(call);
    return this.flushed.promise;
  }

  advance(mayGo: (since: number) => boolean): void {
    for (const call of this.ready) {
      if (this.isBackedUp || !mayGo(call.readySince) || !this.running.take(call.gate.spec.async.parallel)) return;
      this.ready.delete(call);
      this.start(call);
    }
  }

  oldest(): number | null {
    const [first] = this.ready;
    return this.isBackedUp ? null : (first?.readySince ?? null);
  }

  /** Slow receivers hold back new runs, whose results would need more memory. */
  private get isBackedUp(): boolean {
    return this.resultBytes > byteLimit() / 4;
  }

  private makeReady(call: AsyncCall): void {
    call.cancelPause?.();
    call.cancelPause = null;
    call.readySince = call.gate.scope.now();
    this.ready.add(call);
    this.scheduler.advanceSoon();
  }

  private start(call: AsyncCall): void {
    const { gate, head } = call;
    const began = gate.scope.now();
    setRequestHeader(head.headers, 'X-Retry', String(call.attempts));
    setRequestHeader(head.headers, 'X-Retry-Max', String(gate.spec.async.maxAttempts));
    call.startedAt = Date.now();
    const run = new AsyncRun(gate, call, (result) => {
      if (call.run !== run) return;
      call.durationMs = gate.scope.now() - began;
      this.endRun(call);
      this.checkResult(call, result);
    });
    call.run = run;
    run.begin();
  }

  private checkResult(call: AsyncCall, result: AsyncResult): void {
    const { gate } = call;
    const { maxAttempts, waitDuration } = gate.spec.async;
    const { isUnsent, status } = result;
    if (!isUnsent) call.attempts++;
    const mayRepeat = isUnsent ? this.flushed === null : mayPass(status) && call.attempts < maxAttempts;
    if (!mayRepeat || liveGateOf(this.owner) === null) return this.finish(call, result);
    // The result body is dropped, because a thousand paused calls could hold a gigabyte.
    call.last = { ...result, headers: {}, body: Buffer.alloc(0) };
    if (gate.scope.now() >= call.expiresAt) return this.expire(call);
    if (!isUnsent) gate.count('retries');
    const [maxMs, doublings] = isUnsent ? [maxUnsentPauseMs, call.pauses++] : [maxPauseMs, call.attempts - 1];
    const ms = backOff(durationMs(waitDuration), maxMs, doublings) * (1 + gate.scope.random() / 4);
    call.cancelPause = gate.scope.timer(this.flushed === null ? ms : pauseAtShutdownMs, () => this.makeReady(call));
  }

  /** An attempt that an instance is already processing is allowed to finish. */
  private expire(call: AsyncCall): void {
    if (call.run?.isSent === true) return;
    const { last, gate } = call;
    const detail = `it is older than its \`async.maxAge\` of ${gate.spec.async.maxAge}${last === null ? '' : ` (${last.detail})`}`;
    const body = Buffer.alloc(0);
    this.finish(call, { status: last?.status ?? 504, headers: {}, body, fault: 'expired', detail, isUnsent: true });
  }

  private finish(call: AsyncCall, result: AsyncResult): void {
    const { gate, id, callback, startedAt, attempts } = call;
    const { onSuccess, onFailure } = gate.spec.async;
    const hasSucceeded = result.status < 400;
    this.stop(call);
    gate.count(hasSucceeded ? 'succeeded' : 'failed');
    if (!hasSucceeded) {
      const tried = counted(attempts, 'attempt');
      this.state.troubles.note('dropping calls', `asynchronous call ${id} failed after ${tried}: ${result.detail}`);
    }
    const urls = [callback, (hasSucceeded ? onSuccess : onFailure)?.url].flatMap((url) => url ?? []);
    const { length } = result.body;
    this.charge(call, length);
    this.resultBytes += length;
    const delivery = { id, result, startedAt, durationMs: call.durationMs, attempts };
    void Promise.all(urls.map((url) => deliver(gate, url, delivery))).finally(() => {
      this.resultBytes -= length;
      this.forget(call);
      if (this.ready.size > 0) this.scheduler.advanceSoon();
    });
  }

  private stop(call: AsyncCall): void {
    const { run } = call;
    this.calls.delete(call.id);
    if (this.ready.delete(call)) this.scheduler.advanceSoon();
    call.cancelExpiry();
    call.cancelPause?.();
    if (run === null) return;
    this.endRun(call);
    run.cancel(cancelled);
  }

  private endRun(call: AsyncCall): void {
    call.run = null;
    this.running.release();
    this.scheduler.freed();
  }

  private forget(call: AsyncCall): void {
    this.charge(call, -call.bytes);
    this.slots.release();
    this.owner.release();
    if (--this.unfinished === 0) this.flushed?.resolve();
  }

  private charge(call: AsyncCall, bytes: number): void {
    call.bytes += bytes;
    this.bytes += bytes;
    this.state.thread.asyncBytes += bytes;
  }
}

function byteLimit(): number {
  return Math.min(maxAsyncBytes, memoryBudget.limit / 4);
}

function sizeOf({ head: { target, headers }, body }: AsyncRequest): number {
  const texts = [target, ...headers.names, ...headers.values];
  return texts.reduce((sum, text) => sum + text.length, bytesOfCall + body.length);
}
