// Limits how much new work, that is requests and TLS handshakes, a data thread begins in one turn of its event loop. The
// rest waits here, in one queue for each host, and the hosts take turns by their estimated cost (deficit round robin).
// Turns therefore stay short under any load: begun work finishes, changes apply, and a quiet host hardly waits.
//
//   admits()? ── yes ─▶ begins at once
//       └── no ─▶ add() ─▶ queue of its host ─┬─ its turn comes ─▶ begin()
//                                             └─ has waited too long, and the thread is overloaded ─▶ refuse()
//
// The busiest hosts wait longest, so their work is refused first. From then on their queues are kept short, and further
// work is refused on arrival, which costs less. lateness.ts decides when the thread is overloaded.

import { contain, containBug } from '#proxy/common/process/contain.ts';
import { flushBatches } from '#proxy/protocols/http/write-batch.ts';
import { flushFrames } from '#proxy/protocols/http2/frame-writer.ts';
import { handshakeQueue, HostQueue, requestMs, unroutedQueue, type Work } from './host-queue.ts';
import { Lateness, maxWaitMs } from './lateness.ts';
import { WaitingHandshakes } from './waiting-handshakes.ts';

export interface BacklogReport {
  /** The longest wait. */
  readonly waitMs: number;
  readonly refused: readonly (readonly [host: string, count: number])[];
}

interface Pace {
  /** The estimated CPU time of the work that one turn may begin. */
  readonly sliceMs: number;
  /** An overloaded thread takes longer turns, because each turn costs a read and a write for every busy connection. */
  readonly overloadedSliceMs: number;
  /** The factor for all waits before a refusal. */
  readonly patience: number;
}

const sliceMs = 10;
const usualPace: Pace = { sliceMs, overloadedSliceMs: 20, patience: 1 };
/** At this pace, a handful of clients overloads a thread. */
const rehearsalPace: Pace = { sliceMs: 0.1, overloadedSliceMs: 0.1, patience: 0 };
/**
 * A request needs two turns, and five on a new TLS connection. Under a CPU quota, or while V8 compiles, a full slice can
 * make a turn last half a second, and clients then give up. So the slice shrinks after each turn that takes this long.
 * The time is below the 100 ms of a quota's period, so that several turns fit into one period.
 */
const longTurnMs = 80;
/** From this size of the backlog, the slice also shrinks before the thread counts as overloaded. */
const longBacklog = 100;
const leastSliceMs = 2;
/** When a rush is noticed, thousands of requests are overdue. Refusing all in one turn would delay the quiet hosts. */
const refusalsPerTurn = 200;
/**
 * A refused handshake is a broken connection, whose client tries again at once, so handshakes may wait this long. A wave
 * of reconnecting clients is then served whole. In a lasting storm the newest begin first, whose clients still wait.
 */
const maxHandshakeWaitMs = 2000;
/** In a rush of requests, a slice may be shorter than one handshake. Each turn then begins this many beside its slice. */
const handshakesInRush = 2;
/** The key of the queue for the first few handshakes of each host. Further ones wait under the key `handshakeQueue`. */
const firstHandshakes = `first ${handshakeQueue}`;
/** A host is quiet if its demand is less than this share of the busiest host's. */
const quietShare = 0.25;
/** The work of a quiet host is only late because a pause has cut a slice short, or because very many hosts have work. */
const maxQuietWaitMs = 4 * maxWaitMs;
const demandHalfLifeMs = 1000;
/** A host counts as one of the busiest for this long after a refusal. */
const busyMs = 1000;
/** How long the estimates of a host are kept at least. */
const keepMs = 60_000;

export class Backlog {
  private readonly mayRefuse: boolean;
  private readonly now: () => number;
  private readonly later: (turn: () => void) => void;
  private pace = usualPace;
  private lateness = new Lateness();
  private readonly queues = new Map<string, HostQueue>();
  /** The queues that have work, in the order of their turns. */
  private readonly round = new Set<HostQueue>();
  /** The queues whose length is limited. */
  private readonly limited = new Set<HostQueue>();
  /** Work that has left its queue and waits for its refusal. */
  private readonly overdue: { readonly work: Work; readonly queue: HostQueue }[] = [];
  private readonly handshakes = new WaitingHandshakes();
  private size = 0;
  /** When the last turn with a backlog ended. */
  private backlogAt = 0;
  /** The time of the last turn that had a backlog or a limited queue. Refusals on arrival use it as their clock. */
  private workedAt = 0;
  /** The CPU time of the work that one turn may begin while the thread is overloaded or has a long backlog. */
  private fittedSliceMs = sliceMs;
  private isScheduled = false;
  private turnBeganAt = 0;
  private admittedMs = 0;
  private lostClients = 0;
  private longestWaitMs = 0;
  private prunedAt = 0;
  private agedAt = 0;

  /** `later` runs its argument at the end of the current turn of the event loop. */
  constructor(mayRefuse: boolean, now = () => performance.now(), later: (turn: () => void) => void = setImmediate) {
    this.mayRefuse = mayRefuse;
    this.now = now;
    this.later = later;
  }

  /** Whether work that arrives `now` may begin at once. Otherwise the caller must add() it. */
  admits(now: number, costMs: number): boolean {
    if (!this.isScheduled) {
      this.schedule();
      this.turnBeganAt = now;
      this.admittedMs = 0;
      this.lateness.keptUp(now);
      if (this.limited.size > 0) this.reviewLimits(now);
    }
    this.lateness.arrivals++;
    this.admittedMs += costMs;
    return this.size === 0 && this.admittedMs <= this.pace.sliceMs && now - this.turnBeganAt <= sliceMs;
  }

  get isRefusing(): boolean {
    return this.mayRefuse && this.lateness.isOverloaded(this.now());
  }

  /** Whether so many clients connect that the host of a handshake decides how long it waits. */
  get hasWaveOfHandshakes(): boolean {
    return this.handshakes.isWave(this.now());
  }

  /** `host` and `listener` must come from the configuration, so that clients cannot create queues. */
  add(host: string, work: Work, listener = ''): void {
    this.enqueue(queueKey(host, listener), host, work);
  }

  addHandshake(work: Work & { readonly handshakeFor: string }): void {
    this.enqueue(this.handshakes.add(work.handshakeFor) ? firstHandshakes : handshakeQueue, handshakeQueue, work);
  }

  private enqueue(key: string, host: string, work: Work): void {
    let queue = this.queues.get(key);
    if (queue === undefined) this.queues.set(key, (queue = new HostQueue(host)));
    queue.isUsed = true;
    queue.recentWork++;
    if (queue.isFull) {
      this.countRefusal(queue);
      return run(work, 'refuse', queue);
    }
    if (queue.oldest === undefined) this.round.add(queue);
    queue.push(work);
    this.size++;
  }

  get limitsQueues(): boolean {
    return this.limited.size > 0;
  }

  /** Counts a refusal and returns true if add() would refuse work for the host, unless that refusal would be logged. */
  refusesUnlogged(host: string, listener: string): boolean {
    const queue = this.queues.get(queueKey(host, listener));
    if (queue?.isFull !== true || queue.refused === 0) return false;
    this.lateness.arrivals++;
    queue.recentWork++;
    this.countRefusal(queue);
    return true;
  }

  /** Until disposal, acts as if the thread were overloaded, so that a warm-up runs the code that queues and refuses. */
  rehearseOverload(): Disposable {
    this.pace = rehearsalPace;
    this.lateness.refused(this.now());
    return {
      [Symbol.dispose]: () => {
        this.pace = usualPace;
        this.lateness = new Lateness();
        this.limitQueues(Number.POSITIVE_INFINITY);
      },
    };
  }

  /** Returns what has happened since the last call. */
  takeReport(): BacklogReport {
    const now = this.now();
    const refused: [string, number][] = [];
    const prunes = now - this.prunedAt > keepMs;
    if (prunes) this.prunedAt = now;
    for (const [key, queue] of this.queues) {
      if (queue.refused > 0) refused.push([queue.host, queue.refused]);
      queue.begun = queue.refused = 0;
      if (!prunes) continue;
      if (!queue.isUsed && queue.oldest === undefined) this.queues.delete(key);
      queue.isUsed = false;
    }
    const waitMs = this.longestWaitMs;
    this.longestWaitMs = 0;
    return { waitMs, refused };
  }

  private schedule(): void {
    this.isScheduled = true;
    this.later(this.endTurn);
  }

  private readonly endTurn = (): void => {
    if (this.size > 0) {
      this.work();
      flushInThisTurn();
    }
    if (this.overdue.length > 0) this.refuseOverdue();
    if (this.size > 0 || this.overdue.length > 0) this.schedule();
    else this.isScheduled = false;
  };

  private work(): void {
    const from = this.now();
    const refuses = this.isRefusing;
    const unrouted = this.queues.get(unroutedQueue);
    if (refuses && unrouted !== undefined) this.markOverdue(unrouted, from);
    const usualMs = refuses ? this.pace.overloadedSliceMs : this.pace.sliceMs;
    const maxMs = refuses || this.size > longBacklog ? this.fitSlice(from - this.workedAt, usualMs) : usualMs;
    if (refuses) this.beginHandshakesInRush(from);
    const now = this.beginSlice(this.now(), maxMs);
    this.backlogAt = this.workedAt = now;
    if (now - this.agedAt > demandHalfLifeMs) this.ageDemands(now);
    // A pause of the thread during this slice must not count against work that was about to begin.
    if (refuses) this.findOverdue(from, now);
    let oldest = now;
    for (const queue of this.round) oldest = Math.min(oldest, this.oldestIn(queue)?.since ?? now);
    this.limitQueues(now);
    this.longestWaitMs = Math.max(this.longestWaitMs, now - oldest);
    this.lateness.observe(now, { size: this.size, waitMs: now - oldest, lostClients: this.lostClients });
    this.lostClients = 0;
  }

  /** Takes the work that has waited too long out of the queues, and limits the queues of the busiest hosts. */
  private findOverdue(before: number, now: number): void {
    const { patience } = this.pace;
    let mostMs = 0;
    for (const queue of [...this.round, ...this.limited]) mostMs = Math.max(mostMs, queue.demandMs);
    for (const queue of this.round) {
      const isHandshakes = queue.host === handshakeQueue;
      if (!isHandshakes && queue.demandMs < mostMs * quietShare) {
        this.markOverdue(queue, before - maxQuietWaitMs);
      } else if ((this.oldestIn(queue)?.since ?? now) <= before - patience * maxWaitMs) {
        this.lateness.refused((queue.refusedAt = now));
        this.limited.add(queue);
        this.markOverdue(queue, before - patience * (isHandshakes ? maxHandshakeWaitMs : maxWaitMs));
      }
    }
  }

  private ageDemands(now: number): void {
    const factor = 0.5 ** ((now - this.agedAt) / demandHalfLifeMs);
    this.agedAt = now;
    for (const queue of this.queues.values()) {
      queue.recentWork *= factor;
      // Otherwise the next request of a quiet host would wait for many rounds because of an expensive one long ago.
      if (queue.oldest === undefined && !this.limited.has(queue)) queue.creditMs = 0;
    }
  }

  private fitSlice(turnMs: number, usualMs: number): number {
    const growth = turnMs < longTurnMs / 2 ? 1.25 : 1.1;
    const factor = turnMs > longTurnMs ? longTurnMs / turnMs / 1.25 : growth;
    this.fittedSliceMs = Math.min(usualMs, Math.max(leastSliceMs, this.fittedSliceMs * factor));
    return this.fittedSliceMs;
  }

  private countRefusal(queue: HostQueue): void {
    queue.refused++;
    this.lateness.refused((queue.refusedAt = this.workedAt));
  }

  /**
   * Each refusal keeps the limit of its queue in force, and the queue of a host with expensive requests is full after a
   * small burst. So all limits end once no work has waited for a while.
   */
  private reviewLimits(now: number): void {
    this.workedAt = now;
    this.limitQueues(now - this.backlogAt > maxWaitMs ? Number.POSITIVE_INFINITY : now);
  }

  /** The busiest hosts share room for the work of two turns. */
  private limitQueues(now: number): void {
    for (const queue of this.limited) {
      const isBusy = now - queue.refusedAt < busyMs;
      const isShort = isBusy && queue.host !== handshakeQueue;
      queue.maxLength = isShort
        ? (2 * this.fittedSliceMs) / queue.costMs / this.limited.size
        : Number.POSITIVE_INFINITY;
      if (!isBusy) this.limited.delete(queue);
    }
  }

  private beginHandshakesInRush(now: number): void {
    if ([...this.limited].every(({ host }) => host === handshakeQueue)) return;
    let room = handshakesInRush;
    for (const key of [firstHandshakes, handshakeQueue]) {
      const queue = this.queues.get(key);
      if (queue === undefined) continue;
      for (; room > 0 && this.oldestIn(queue) !== undefined; room--) this.beginOne(queue, this.isStorm(queue, now));
    }
  }

  /** In a storm, the newest handshakes begin first. That refuses no client, so the thread need not be overloaded. */
  private isStorm(queue: HostQueue, now: number): boolean {
    const isLate = now - (queue.oldest?.since ?? now) > maxWaitMs || this.handshakes.losesClients(now);
    return this.limited.has(queue) || (this.mayRefuse && isLate);
  }

  private beginOne(queue: HostQueue, isStorm: boolean): void {
    const work = this.take(queue, isStorm ? 'newest' : 'oldest');
    if (work?.isGone === false) run(work, 'begin', queue);
  }

  /** Begins the work of one turn, and returns the time afterwards. */
  private beginSlice(from: number, maxMs: number): number {
    let now = from;
    let spentMs = 0;
    while (spentMs < maxMs && now - from < maxMs) {
      const queue = this.round.values().next().value;
      if (queue === undefined) break;
      if (this.oldestIn(queue) === undefined) continue;
      if (this.round.size > 1) {
        this.round.delete(queue);
        this.round.add(queue);
      }
      queue.creditMs += requestMs;
      if (queue.creditMs <= 0) continue;
      queue.creditMs -= queue.costMs;
      // A listening socket accepts one connection per turn. In a storm of handshakes, turns must be so short that the
      // thread accepts faster than clients connect. Otherwise it only gets the clients that have given up in the kernel.
      const isStorm = queue.host === handshakeQueue && this.isStorm(queue, from);
      spentMs += isStorm ? maxMs : queue.costMs;
      this.beginOne(queue, isStorm);
      const before = now;
      now = this.now();
      queue.noteBegin(now - before);
    }
    return now;
  }

  /** Takes the work that arrived before `time` out of its queue. */
  private markOverdue(queue: HostQueue, time: number): void {
    for (let work = this.oldestIn(queue); work !== undefined && work.since <= time; work = this.oldestIn(queue)) {
      this.take(queue);
      this.overdue.push({ work, queue });
    }
  }

  private refuseOverdue(): void {
    // With a share of the list, the list stays short however fast it is filled.
    for (const { work, queue } of this.overdue.splice(0, Math.max(refusalsPerTurn, this.overdue.length / 16))) {
      if (work.isGone) continue;
      queue.refused++;
      run(work, 'refuse', queue);
    }
  }

  /** Discards work whose client has left. */
  private oldestIn(queue: HostQueue): Work | undefined {
    while (queue.oldest?.isGone === true) {
      this.lostClients++;
      if (queue.host === handshakeQueue) this.handshakes.noteLostClient(this.now());
      this.take(queue);
    }
    return queue.oldest;
  }

  private take(queue: HostQueue, which: 'oldest' | 'newest' = 'oldest'): Work | undefined {
    const work = which === 'oldest' ? queue.shift() : queue.pop();
    this.size--;
    if (work?.handshakeFor !== undefined) this.handshakes.remove(work.handshakeFor);
    if (queue.oldest === undefined) this.round.delete(queue);
    return work;
  }
}

/**
 * Queued work begins at the end of a turn, when Node defers the usual flush of its writes to the end of the next turn.
 * A tick that a microtask schedules runs after all microtasks, so this also sends the requests of asynchronous filters.
 */
function flushInThisTurn(): void {
  queueMicrotask(() => {
    process.nextTick(flushBatches);
    process.nextTick(flushFrames);
  });
}

/** Servers for any host are different sites if their ports differ. */
function queueKey(host: string, listener: string): string {
  return host === '*' ? listener : host;
}

function run(work: Work, step: 'begin' | 'refuse', queue: HostQueue): void {
  try {
    work[step](queue);
  } catch (error) {
    const owner = { work: queue.host === handshakeQueue ? 'connection' : 'request' } as const;
    containBug(owner, error);
    contain(owner, () => work.abort());
  }
}
