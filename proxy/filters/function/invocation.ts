// One call of a function, from the selection of a revision to the end of the response. Subclasses decide who gets the
// outcome.
//
//   admit ─┬─▶ attempt ─┬─▶ response ─▶ its end
//     ▲    │      ▲     ├─▶ turned away unprocessed ─▶ admit, without using up an attempt
//     │    └─▶ wait     └─▶ failure ─┬─▶ error
//     └────────── pause ◀────────────┘
//
// A request for a warm function follows the top line and has no timer of its own: the pool enforces the timeout.

import { backOff } from '#proxy/common/primitives/back-off.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { BodyAccount } from '#proxy/protocols/exchange/memory-budget.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { canResend } from '#proxy/upstream/resilience/retry.ts';
import type { PoolHandle, Upstream, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { Attempt, type AttemptOwner } from './attempt.ts';
import { failures, runnerFailure, type Failure } from './failures.ts';
import type { Gate } from './gate.ts';
import type { Permit, Revision, Waiter } from './revision.ts';
import { tagHeader } from './schema.ts';

const tagName = tagHeader.toLowerCase();

export abstract class Invocation implements Waiter, AttemptOwner {
  gate: Gate;
  revision: Revision;
  readonly request: UpstreamRequest;
  waitsSince = 0;
  private readonly startedAt: number;
  private attempt: Attempt | null = null;
  /** Only counts attempts that an instance may have processed. */
  private attempts = 0;
  /** When the first such attempt began. */
  private sentAt = 0;
  private status = 0;
  /** Cancels the timer of the wait, the pause or the timeout. Only one of them runs at a time. */
  private cancelTimer: (() => void) | null = null;
  protected hasWaited = false;
  private isCold = false;
  private isOver = false;

  constructor(gate: Gate, request: UpstreamRequest) {
    this.gate = gate;
    this.request = request;
    this.startedAt = gate.scope.now();
    this.revision = this.choose(gate);
  }

  abstract get account(): BodyAccount | null;
  abstract inform(status: number, headers: HeaderList): void;
  /** Without a client, `retry` does not apply, and `timeout` always covers the whole response. */
  protected abstract get hasClient(): boolean;
  protected abstract note(attempt: Attempt, status: number, error: ProxyError | null): void;
  protected abstract respond(head: ResponseHead, body: Body | null, failure: Failure | null): void;
  protected abstract fail(failure: Failure): void;

  get isNeverShed(): boolean {
    return false;
  }

  /** An instance has the request. */
  get isSent(): boolean {
    return this.attempt !== null;
  }

  begin(): void {
    this.revision.usage.enter(this.startedAt);
    this.admit(this.startedAt);
  }

  /** Cancels the call because its outcome is no longer needed. Only allowed before respond() or fail(). */
  abandon(cause: ProxyError): void {
    if (this.isOver) return;
    this.stop(cause);
    this.finish();
  }

  // ── from the waiting room ──

  proceed(permit: Permit): void {
    this.stopTimer();
    this.send(permit, this.gate.scope.now());
  }

  reconsider(): void {
    this.stop(null);
    this.admit(this.gate.scope.now());
  }

  // ── from the attempt ──

  answered(attempt: Attempt, head: ResponseHead, body: Body | null): void {
    const { status } = head;
    this.stopTimer();
    this.note(attempt, status, null);
    if (status >= 400 && this.repeats(attempt, status)) return attempt.discard(body);
    const failure = attempt.runnerFailure === undefined ? null : runnerFailure(this, attempt.runnerFailure);
    if (failure !== null) this.record(failure);
    this.countColdStart(attempt);
    this.status = status;
    this.respond(head, body === null || status === 101 ? body : this.timed(body), failure);
  }

  broke(attempt: Attempt, cause: ProxyError): void {
    this.stopTimer();
    this.note(attempt, 0, cause);
    const isLate = cause.code === 'UpstreamTimeout';
    if (cause.source === 'upstream' && !isLate && this.repeats(attempt, 'connect')) return;
    this.attempt = null;
    if (isLate && this.left() < 1) this.giveUp(failures.timeout(this));
    else this.giveUp(failures.broken(this, cause, attempt.endpoint));
  }

  ended(attempt: Attempt): void {
    if (attempt === this.attempt) this.finish();
  }

  private choose(gate: Gate): Revision {
    return gate.choose(gate.tags === null ? undefined : this.request.headers.get(tagName));
  }

  private admit(now: number): void {
    const gate = this.gate.current ?? this.gateWithoutRoute();
    if (gate === null) return this.giveUp(failures.removed(this));
    if (gate !== this.gate) {
      this.revision.usage.leave(now);
      this.gate = gate;
      this.revision = this.choose(gate);
      this.revision.usage.enter(now);
    }
    if (gate.spec.stopped) return this.giveUp(failures.stopped(this));
    const { revision } = this;
    if (revision.isLost) return this.giveUp(failures.lost(this));
    const othersWait = revision.waiters.size > 0 || (revision.concurrency > 0 && gate.state.room.scheduler.isContended);
    const permit = othersWait ? null : revision.take();
    if (permit === null) this.wait(now);
    else this.send(permit, now);
  }

  /** The gate to use after the last route to the function was edited or removed. Null if the call must fail. */
  protected gateWithoutRoute(): Gate | null {
    return null;
  }

  /** The current version of the pool, since a call follows the function's edits. Null if the gate was replaced. */
  protected upstreamOf(pool: PoolHandle): Upstream | null {
    return this.gate.scope.liveUpstream(pool);
  }

  private startWaiting(now: number): void {
    if (!this.hasWaited) this.waitsSince = now;
    this.hasWaited = true;
    this.isCold ||= this.revision.isCold;
  }

  private wait(now: number): void {
    const { gate, revision } = this;
    this.startWaiting(now);
    if (!gate.state.room.enter(this, revision, gate.spec.coldStart.queue)) return this.giveUp(failures.queueFull(this));
    const ms = this.waitLeft();
    const limit = this.attempts > 0 ? this.left() : Number.POSITIVE_INFINITY;
    this.startTimer(Math.min(ms, limit), () => {
      this.stop(null);
      this.giveUp(limit < ms ? failures.timeout(this) : failures.waitedInVain(this));
    });
  }

  private send(permit: Permit, now: number): void {
    const { revision } = this;
    if (revision.upstream === null) throw new Error('a revision without a pool has given a permit');
    const upstream = this.upstreamOf(revision.upstream);
    if (upstream === null) {
      // An edit has replaced the gate while the call was waiting.
      revision.release(permit);
      return this.admit(now);
    }
    if (this.attempts++ === 0) this.sentAt = now;
    // The pool's timeout restarts with each attempt, and while an upload makes progress.
    if (this.attempts > 1 || isLong(this.request.body)) this.startTimer(this.left(), () => this.expire());
    this.attempt = new Attempt(this, upstream, permit, now);
    this.attempt.send();
  }

  private expire(): void {
    const failure = failures.timeout(this);
    this.stop(failure.error);
    this.giveUp(failure);
  }

  /** Schedules the next attempt, if one is allowed. */
  private repeats(attempt: Attempt, outcome: number | 'connect'): boolean {
    if (!canResend(this.request.body)) return false;
    const { scope, spec } = this.gate;
    if (attempt.isTurnedAway) {
      this.attempts--;
      this.attempt = null;
      this.startWaiting(attempt.startedAt);
      this.startTimer(0, () =>
        this.waitLeft() > 0 ? this.admit(scope.now()) : this.giveUp(failures.waitedInVain(this)),
      );
      return true;
    }
    const { maxAttempts, waitDuration, failures: retried } = spec.retry;
    if (this.attempts >= maxAttempts || !this.hasClient || !retried.includes(outcome)) return false;
    const pause = backOff(durationMs(waitDuration), Infinity, this.attempts - 1) * (1 + scope.random() / 4);
    if (pause >= this.left()) return false;
    this.gate.count('retries');
    this.countColdStart(attempt);
    this.attempt = null;
    this.hasWaited = false;
    this.startTimer(pause, () => this.admit(scope.now()));
    return true;
  }

  private timed(body: Body): Body {
    if (this.gate.spec.streamIdleTimeout !== undefined && this.hasClient) {
      return new IdleBody(body, () => {
        const failure = failures.idle(this);
        this.record(failure);
        return failure.error;
      });
    }
    // If the length is known, the function has finished the response, and only the client remains to read it.
    if (body.length >= 0 && this.gate.spec.streamIdleTimeout === undefined) return body;
    const timed = new TimedBody(body);
    this.startTimer(this.left(), () => {
      const failure = failures.timeout(this);
      this.record(failure);
      timed.cutOff(failure.error);
    });
    return timed;
  }

  /** Milliseconds until the timeout. */
  private left(): number {
    return this.sentAt + this.gate.timeout - this.gate.scope.now();
  }

  private waitLeft(): number {
    return this.waitsSince + durationMs(this.gate.spec.coldStart.timeout) - this.gate.scope.now();
  }

  private countColdStart({ wasCold, startedAt }: Attempt): void {
    if (this.isCold || wasCold) this.gate.count('cold_starts');
    if (this.isCold) this.gate.count('cold_start_wait_seconds', (startedAt - this.waitsSince) / 1000);
    this.isCold = false;
  }

  private giveUp(failure: Failure): void {
    this.status = failure.error.status;
    this.record(failure);
    this.finish();
    this.fail(failure);
  }

  private record({ reason, trouble, error }: Failure): void {
    if (reason !== null) this.gate.count(reason);
    if (trouble !== null) this.gate.state.troubles.note(trouble, error.message);
  }

  /** Ends the wait, the pause or the attempt. */
  private stop(cause: ProxyError | null): void {
    const { attempt } = this;
    this.stopTimer();
    this.attempt = null;
    if (this.hasWaited) this.gate.state.room.leave(this, this.revision);
    if (attempt === null || cause === null) return;
    this.note(attempt, 0, cause);
    attempt.cancel(cause);
  }

  private finish(): void {
    if (this.isOver) return;
    const now = this.gate.scope.now();
    this.isOver = true;
    this.stopTimer();
    this.revision.usage.leave(now);
    this.gate.meter.request(this.status, now - this.startedAt);
  }

  private startTimer(ms: number, fn: () => void): void {
    this.cancelTimer = this.gate.scope.timer(Math.max(0, ms), fn);
  }

  private stopTimer(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
  }
}

function isLong(body: Body | null): boolean {
  return body !== null && (body.length < 0 || body.length > 64 * 1024);
}

/** The pool enforces the idle timeout. This body reports it as a failure of the function. */
class IdleBody extends BodyRelay {
  private readonly stalled: () => ProxyError;

  constructor(source: Body, stalled: () => ProxyError) {
    super(source);
    this.stalled = stalled;
  }

  override error(cause: ProxyError): void {
    super.error(!this.over && cause.code === 'UpstreamTimeout' ? this.stalled() : cause);
  }
}

/** A response body that is aborted when its call times out. */
class TimedBody extends BodyRelay {
  private cause: ProxyError | null = null;

  override start(sink: BodySink): void {
    if (this.cause === null) super.start(sink);
    else sink.error(this.cause);
  }

  cutOff(cause: ProxyError): void {
    if (this.over) return;
    this.cause = cause;
    this.breakOff(cause);
  }
}
