// Limits the TLS handshakes that a data thread begins in one turn of its event loop, so that a wave of new connections
// does not stall the requests of the open ones. The hosts begin their waiting handshakes in rotation, so a quiet host passes
// the wave of another host. A refused handshake is a broken connection whose client returns at once, so a handshake is
// only refused after the longest wait.

import type { Socket } from 'node:net';
import type { Backlog } from './backlog.ts';
import { longTurnMs } from './host-queue.ts';
import { maxWaitMs, shortWaitMs, WaitQueue, type Work } from './wait-queue.ts';

export interface HandshakeSteps {
  /** Reads the ClientHello, and calls `then` with the host pattern that its server name matches. */
  readonly readHost?: (then: (host: string) => void) => void;
  readonly begin: () => void;
  readonly refuse: () => void;
}

/** So many handshakes take about 10 ms. */
const handshakesPerTurn = 4;
/** A rotation through more hosts than this takes too long for clients that give up. */
const manyHosts = 16;
/**
 * On a slow thread, a wave begins one handshake in this many turns. The turns in between are short, and take the new
 * connections of other hosts through all their steps.
 */
const turnsPerWaveHandshake = 5;

export class HandshakeScheduler {
  private readonly mayRefuse: boolean;
  private readonly requests: Pick<Backlog, 'isBehind' | 'isInRush'>;
  private readonly later: (turn: () => void) => void;
  /** All waiting handshakes. Departures are counted for all hosts together, because a storm may be spread over many hosts. */
  private readonly queue = new WaitQueue('connection');
  /** The waiting handshakes of each host pattern, oldest first. The first host of the map is next, and no list is empty. */
  private readonly rotation = new Map<string, Work[]>();
  private isScheduled = false;
  private begunInTurn = 0;
  private turnBeganAt = 0;
  private longTurnAt = Number.NEGATIVE_INFINITY;
  private turnsUntilWave = 0;
  private report = { waitMs: 0, refused: 0 };

  /** `later` runs its argument at the end of the current turn of the event loop. */
  constructor(
    mayRefuse: boolean,
    requests: Pick<Backlog, 'isBehind' | 'isInRush'>,
    later: (turn: () => void) => void = setImmediate,
  ) {
    this.mayRefuse = mayRefuse;
    this.requests = requests;
    this.later = later;
  }

  /** Calls `begin`, now or when the thread has time for it, or else `refuse`. Calls neither if the socket closes first. */
  add(socket: Socket, steps: HandshakeSteps): void {
    if (this.queue.length === 0 && this.begunInTurn < handshakesPerTurn && !this.losesClients) {
      this.schedule();
      this.begunInTurn++;
      steps.begin();
    } else if (steps.readHost === undefined) this.enqueue('', socket, steps);
    else steps.readHost((host) => this.enqueue(host, socket, steps));
  }

  /** Returns the longest wait and the number of refusals since the last call. */
  takeReport(): { readonly waitMs: number; readonly refused: number } {
    const { report } = this;
    this.report = { waitMs: 0, refused: 0 };
    return report;
  }

  /** The oldest handshake has waited for longer than a CPU quota can stop the thread. */
  get isOverloaded(): boolean {
    return this.queue.longestWaitMs(performance.now()) > shortWaitMs;
  }

  private get losesClients(): boolean {
    return this.queue.prefersNewest(performance.now());
  }

  private enqueue(host: string, socket: Socket, { begin, refuse }: HandshakeSteps): void {
    const { queue } = this;
    const waiting = this.rotation.getOrInsertComputed(host, (): Work[] => []);
    const leaveRotation = (): void => {
      waiting.splice(waiting.indexOf(work), 1);
      if (waiting.length === 0) this.rotation.delete(host);
    };
    const endWait = (step: () => void) => (): void => {
      socket.off('close', onClose);
      leaveRotation();
      if (socket.destroyed) queue.departures++;
      else step();
    };
    const onClose = (): void => {
      queue.remove(work);
      queue.departures++;
      leaveRotation();
    };
    const steps = { begin: endWait(begin), refuse: endWait(refuse), abort: () => void socket.destroy() };
    const work: Work = { since: performance.now(), older: null, newer: null, ...steps };
    socket.pause().once('close', onClose);
    queue.push(work);
    waiting.push(work);
    this.schedule();
  }

  private beginNext(now: number): void {
    // In a storm for very many hosts, clients would leave before the rotation comes back to their host.
    if (this.losesClients && this.rotation.size > manyHosts) return this.queue.beginNext(now);
    const isSlow = now - this.longTurnAt < maxWaitMs / 2 && this.rotation.size <= manyHosts;
    for (const [host, waiting] of this.rotation) {
      if (isSlow && this.canYield(host, waiting, now)) {
        if (this.turnsUntilWave > 0) continue;
        this.turnsUntilWave = turnsPerWaveHandshake;
      }
      this.rotation.delete(host);
      this.rotation.set(host, waiting);
      const work = waiting.at(this.losesClients ? -1 : 0);
      if (work !== undefined) return this.queue.begin(work);
    }
  }

  /** Whether a host's handshakes are a wave that can wait for the handshakes of other hosts. */
  private canYield(host: string, waiting: readonly Work[], now: number): boolean {
    // More connections do not help a host in a rush, because the thread cannot even serve the host's open connections.
    if (this.requests.isInRush(host)) return true;
    return waiting.length > handshakesPerTurn && now - (waiting[0]?.since ?? now) < maxWaitMs / 2;
  }

  private schedule(now = performance.now()): void {
    if (this.isScheduled) return;
    this.later(this.endTurn);
    this.turnBeganAt = now;
    this.isScheduled = true;
  }

  private readonly endTurn = (): void => {
    const { queue, report } = this;
    const now = performance.now();
    queue.review(now);
    if (now - this.turnBeganAt > longTurnMs) this.longTurnAt = now;
    if (this.turnsUntilWave > 0) this.turnsUntilWave--;
    // A listening socket accepts one connection per turn. While clients give up, turns must be so short that the thread
    // accepts faster than clients connect, or it only gets those that have left. Waiting requests make turns long anyway.
    const most = this.losesClients && !this.requests.isBehind ? 1 : handshakesPerTurn;
    for (let begun = this.begunInTurn; begun < most; begun++) this.beginNext(now);
    report.waitMs = Math.max(report.waitMs, queue.longestWaitMs(now));
    for (; this.mayRefuse && queue.longestWaitMs(now) > maxWaitMs; report.refused++) queue.refuseOldest();
    this.begunInTurn = 0;
    this.isScheduled = false;
    if (queue.length > 0) this.schedule(now);
  };
}
