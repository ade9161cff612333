// Tracks the client's in-flight requests, so that those on a silently dead connection can be aborted.

import type { Clock } from '#proxy/common/process/clock.ts';

export interface PendingApiCall extends Disposable {
  /** When data last arrived, or the request started. */
  readonly receivedAt: number;
  readonly connected: boolean;
  /** Records that data arrived. */
  markReceived(): void;
  connect(): void;
  /** Sets the function that aborts the request in its current phase. */
  onLost(end: (error: Error) => void): void;
}

/** A request younger than this may be about to get its response. */
export const youngMs = 1_000;

export class PendingApiCalls {
  private readonly clock: Pick<Clock, 'now'>;
  private readonly all = new Set<OneFlight>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock;
  }

  /** `patient`: the request has no timeout, like a watch. */
  begin(patient: boolean): PendingApiCall {
    const flight = new OneFlight(this.clock, patient, () => void this.all.delete(flight));
    this.all.add(flight);
    return flight;
  }

  /**
   * Aborts requests that have received nothing since `since`. Without an `outage` the server may only be slow, so
   * requests with their own timeout continue: restarting a list would slow the server further.
   */
  lose(since: number, error: Error, outage: boolean): void {
    const young = this.clock.now() - youngMs;
    for (const flight of this.all) {
      if (!outage && !flight.patient) continue;
      // Also abort later requests that received nothing at all, since their first packet may wait for half a minute.
      const silent = flight.receivedAt < since || flight.receivedAt === flight.begun;
      if (silent && flight.begun < young) flight.end(error);
    }
  }
}

class OneFlight implements PendingApiCall {
  readonly begun: number;
  receivedAt: number;
  connected = false;
  end: (error: Error) => void = () => undefined;
  readonly patient: boolean;
  private readonly clock: Pick<Clock, 'now'>;
  private readonly over: () => void;

  constructor(clock: Pick<Clock, 'now'>, patient: boolean, over: () => void) {
    this.clock = clock;
    this.patient = patient;
    this.over = over;
    this.begun = clock.now();
    this.receivedAt = this.begun;
  }

  markReceived(): void {
    this.receivedAt = this.clock.now();
  }

  connect(): void {
    this.connected = true;
    this.markReceived();
  }

  onLost(end: (error: Error) => void): void {
    this.end = end;
  }

  [Symbol.dispose](): void {
    this.over();
  }
}
