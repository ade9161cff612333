// Limits the TLS handshakes that a data thread begins in one turn of its event loop, so that a wave of new connections
// does not stall the requests of the open ones. The first few waiting handshakes of each host have a queue of their own,
// and so pass the wave of another host. A refused handshake is a broken connection whose client returns at once, so a
// handshake is only refused after the longest wait.

import type { Socket } from 'node:net';
import type { Backlog } from './backlog.ts';
import { maxWaitMs, WaitQueue, type Work } from './wait-queue.ts';

export interface HandshakeSteps {
  /** Reads the ClientHello, and calls `then` with the host pattern that its server name matches. */
  readonly readHost?: (then: (host: string) => void) => void;
  readonly begin: () => void;
  readonly refuse: () => void;
}

/** So many handshakes take about 10 ms. */
const handshakesPerTurn = 4;

export class HandshakeScheduler {
  private readonly mayRefuse: boolean;
  private readonly requests: Pick<Backlog, 'isBehind'>;
  private readonly later: (turn: () => void) => void;
  private readonly firstOfHosts = new WaitQueue('connection');
  private readonly further = new WaitQueue('connection');
  /** In the order in which they begin their next handshakes. */
  private readonly queues = [this.firstOfHosts, this.further];
  /** The number of waiting handshakes by host pattern. A host without waiting handshakes has no entry. */
  private readonly counts = new Map<string, number>();
  private isScheduled = false;
  private begunInTurn = 0;
  private report = { waitMs: 0, refused: 0 };

  /** `later` runs its argument at the end of the current turn of the event loop. */
  constructor(
    mayRefuse: boolean,
    requests: Pick<Backlog, 'isBehind'>,
    later: (turn: () => void) => void = setImmediate,
  ) {
    this.mayRefuse = mayRefuse;
    this.requests = requests;
    this.later = later;
  }

  /** Calls `begin`, now or when the thread has time for it, or else `refuse`. Calls neither if the socket closes first. */
  add(socket: Socket, steps: HandshakeSteps): void {
    if (this.counts.size === 0 && this.begunInTurn < handshakesPerTurn && !this.losesClients) {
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

  private get losesClients(): boolean {
    const now = performance.now();
    return this.queues.some((queue) => queue.prefersNewest(now));
  }

  private enqueue(host: string, socket: Socket, { begin, refuse }: HandshakeSteps): void {
    const queue = this.count(host, 1) <= handshakesPerTurn ? this.firstOfHosts : this.further;
    const endWait = (step: () => void) => (): void => {
      socket.off('close', onClose);
      this.count(host, -1);
      if (socket.destroyed) queue.departures++;
      else step();
    };
    const onClose = (): void => {
      queue.remove(work);
      queue.departures++;
      this.count(host, -1);
    };
    const steps = { begin: endWait(begin), refuse: endWait(refuse), abort: () => void socket.destroy() };
    const work: Work = { since: performance.now(), older: null, newer: null, ...steps };
    socket.pause().once('close', onClose);
    queue.push(work);
    this.schedule();
  }

  private count(host: string, change: number): number {
    const count = (this.counts.get(host) ?? 0) + change;
    if (count > 0) this.counts.set(host, count);
    else this.counts.delete(host);
    return count;
  }

  private schedule(): void {
    if (!this.isScheduled) this.later(this.endTurn);
    this.isScheduled = true;
  }

  private readonly endTurn = (): void => {
    const { queues, report } = this;
    const now = performance.now();
    for (const queue of queues) queue.review(now);
    // A listening socket accepts one connection per turn. While clients give up, turns must be so short that the thread
    // accepts faster than clients connect, or it only gets those that have left. Waiting requests make turns long anyway.
    const most = this.losesClients && !this.requests.isBehind ? 1 : handshakesPerTurn;
    for (let begun = this.begunInTurn; begun < most; begun++) {
      queues.reverse();
      queues.find(({ length }) => length > 0)?.beginNext(now);
    }
    for (const queue of queues) {
      report.waitMs = Math.max(report.waitMs, queue.longestWaitMs(now));
      for (; this.mayRefuse && queue.longestWaitMs(now) > maxWaitMs; report.refused++) queue.refuseOldest();
    }
    this.begunInTurn = 0;
    this.isScheduled = false;
    if (this.counts.size > 0) this.schedule();
  };
}
