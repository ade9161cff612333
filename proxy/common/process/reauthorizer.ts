// Judges open connections again after a right has changed, and ends those that a newcomer's checks now refuse. MQTT
// brokers, listeners with client certificates, and the tunnels of a thread each have one Reauthorizer.
//
//   rightsChanged() ─▶ judge each connection ─┬─ admitted ─▶ stays, even if it was about to end
//                                             └─ refused ──▶ ends at once, after a drain, or within a minute
//
// The work is done in slices, so that the thread keeps serving while it judges many connections.

import { type Clock, systemClock } from './clock.ts';
import { contain } from './contain.ts';
import type { Log } from './log.ts';

/** Why an open connection is no longer admitted. */
export interface Revocation {
  /** For the log. Connections with the same reason share one line. */
  readonly reason: string;
  /**
   * `spread` is for clients that must prove their right again. Unless there are more than `maxUnspread` of them, they
   * end at once, and `end` is told so.
   */
  readonly ends: 'atOnce' | 'afterDrain' | 'spread';
}

export interface ReauthorizerDeps<T> {
  /** The owner adds and removes its connections. */
  readonly open: Iterable<T> & Pick<ReadonlySet<T>, 'has' | 'size'>;
  /** Returns null if the connection may stay. */
  judge(connection: T): Revocation | null;
  /** Called at most once for a connection. */
  end(connection: T, revocation: Revocation): void;
  /** The delay of `afterDrain`, in milliseconds. */
  readonly drainMs?: number;
  /** Absent if `end` writes its own log line. */
  readonly log?: Pick<Log, 'info'> | undefined;
  readonly clock?: Clock;
}

export const maxUnspread = 100;
export const spreadMs = 60_000;
const sliceMs = 5;
/** Connections whose deadlines are closer together than this end in one step. */
const stepMs = 250;
const never = Number.POSITIVE_INFINITY;
const afterBug: Revocation = { reason: 'the proxy has hit an internal error', ends: 'atOnce' };

export class Reauthorizer<T extends object> {
  private readonly deps: ReauthorizerDeps<T>;
  private readonly clock: Clock;
  /** When each refused connection ends. */
  private readonly deadlines = new Map<T, number>();
  /** An ended connection stays open until its peer has read the reason. */
  private readonly ended = new WeakSet<T>();
  /** The number of connections that the current pass has ended, by reason. */
  private readonly counts = new Map<string, number>();
  /** When all connections must be judged again, and when the next deadline is due. */
  private judgeAllAt = never;
  private nextDeadline = never;
  private timer: { readonly at: number; readonly cancel: () => void } | null = null;
  private isJudging = false;

  constructor(deps: ReauthorizerDeps<T>) {
    this.deps = deps;
    this.clock = deps.clock ?? systemClock;
  }

  /** All changes within `delayMs` are judged together. */
  rightsChanged(delayMs = 0): void {
    if (this.deps.open.size === 0) return;
    this.judgeAllAt = Math.min(this.judgeAllAt, this.clock.now() + delayMs);
    this.schedule();
  }

  private schedule(): void {
    const at = Math.min(this.judgeAllAt, this.nextDeadline);
    if (this.isJudging || at >= (this.timer?.at ?? never)) return;
    this.timer?.cancel();
    this.timer = { at, cancel: this.clock.timer(Math.max(0, at - this.clock.now()), () => this.runSlice(this.pass())) };
  }

  private runSlice(pass: Generator<void>): void {
    const until = this.clock.now() + sliceMs;
    this.timer = null;
    do this.isJudging = pass.next().done !== true;
    while (this.isJudging && this.clock.now() < until);
    if (this.isJudging) this.clock.timer(0, () => this.runSlice(pass));
    else this.schedule();
  }

  /** Judges all connections after a change, and otherwise those whose deadline is due. Yields after each one. */
  private *pass(): Generator<void> {
    const { deadlines } = this;
    const { open, drainMs = 0 } = this.deps;
    const now = this.clock.now();
    const due = [...deadlines].flatMap(([connection, at]) => (at <= now ? [connection] : []));
    const judged = this.judgeAllAt === never ? due : open;
    this.judgeAllAt = never;
    const spreadable: (readonly [T, Revocation])[] = [];
    for (const connection of judged) {
      const revocation = this.judge(connection);
      const deadline = deadlines.get(connection) ?? never;
      if (revocation === null) deadlines.delete(connection);
      else if (revocation.ends === 'atOnce' || deadline <= now) this.end(connection, revocation);
      else if (revocation.ends === 'afterDrain') deadlines.set(connection, Math.min(deadline, now + drainMs));
      else if (deadline === never) spreadable.push([connection, revocation]);
      yield;
    }
    for (const [index, [connection, revocation]] of spreadable.entries()) {
      if (spreadable.length > maxUnspread) deadlines.set(connection, now + (spreadMs * index) / spreadable.length);
      else this.end(connection, { ...revocation, ends: 'atOnce' });
    }
    this.finishPass(now);
  }

  private judge(connection: T): Revocation | null {
    if (!this.deps.open.has(connection) || this.ended.has(connection)) return null;
    return contain(
      { work: 'connection' },
      () => this.deps.judge(connection),
      () => afterBug,
    );
  }

  private end(connection: T, revocation: Revocation): void {
    this.deadlines.delete(connection);
    this.ended.add(connection);
    this.counts.set(revocation.reason, (this.counts.get(revocation.reason) ?? 0) + 1);
    contain({ work: 'connection' }, () => this.deps.end(connection, revocation));
  }

  private finishPass(startedAt: number): void {
    for (const [reason, connections] of this.counts)
      this.deps.log?.info({ reason, connections }, 'ended connections that are no longer admitted');
    this.counts.clear();
    let earliest = never;
    for (const [connection, at] of this.deadlines) {
      if (this.deps.open.has(connection)) earliest = Math.min(earliest, at);
      else this.deadlines.delete(connection);
    }
    this.nextDeadline = Math.max(earliest, startedAt + stepMs);
  }
}
