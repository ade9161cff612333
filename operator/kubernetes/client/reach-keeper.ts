// Probes an API server whose reachability is in doubt, and logs the outage and the recovery once per process rather
// than per kind. During an outage it probes every one to two seconds. The first response to any request wakes all
// waiters (back-off.ts).

import { type Clock, pause } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { ApiError, SilentError, type ApiClient } from './client.ts';
import { troubleOf } from '../watch/trouble.ts';

export interface ReachOptions {
  readonly client: Pick<ApiClient, 'stream' | 'reach' | 'serverClock'>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Log;
}

/** Milliseconds. */
export const reachTimes = { answer: 3_000, doubted: 300, away: 1_000 };
/** The number of unanswered requests that counts as an outage. A restart behind a load balancer may lose one. */
const enough = 2;
/**
 * Milliseconds before 5xx responses count as an outage, long enough for a Lease request to succeed. An API server whose
 * separate Events etcd is down reports not ready but serves everything else.
 */
const unreadyMs = 6_000;
/** A starting API server forbids everything until it has loaded its roles. If that persists, it counts as reachable. */
const refusals = 4;

/** The clock skew at which a warning is logged. */
const clockSeconds = 60;

export function keepReach(options: ReachOptions): Disposable {
  return new ReachKeeper(options);
}

class ReachKeeper implements Disposable {
  private readonly options: ReachOptions;
  private readonly ended = new AbortController();
  private readonly stops: readonly (() => void)[];
  private asking = false;
  /** Aborts the wait for the next probe when anything changes. */
  private waiting = new AbortController();
  /** When reachability came into doubt. */
  private doubtedAt: number | null = null;
  private failed = 0;
  private refused = 0;
  private awaySince: number | null = null;

  constructor(options: ReachOptions) {
    this.options = options;
    const { reach, serverClock } = options.client;
    this.stops = [reach.onChange(() => this.look()), serverClock.onChange(() => this.logClockSkew())];
    this.look();
  }

  [Symbol.dispose](): void {
    this.ended.abort();
    for (const stop of this.stops) stop();
  }

  private look(): void {
    const { client, clock, log } = this.options;
    this.waiting.abort();
    if (client.reach.state !== 'reached') {
      this.doubtedAt ??= clock.now();
      if (!this.asking) void this.ask();
      return;
    }
    this.doubtedAt = null;
    this.failed = 0;
    this.refused = 0;
    if (this.awaySince === null) return;
    const seconds = Math.round((clock.now() - this.awaySince) / 100) / 10;
    this.awaySince = null;
    log.info({ seconds }, 'the Kubernetes API is reachable again');
  }

  /** Probes until the API server responds. Never rejects. */
  private async ask(): Promise<void> {
    const { client, clock, random } = this.options;
    const { signal } = this.ended;
    this.asking = true;
    while (!signal.aborted) {
      const outcome = await this.probe();
      if (outcome === 'refused' && ++this.refused >= refusals) client.reach.answered();
      if (outcome === 'failed') this.failed++;
      const unready = outcome === 'unready' && clock.now() - (this.doubtedAt ?? clock.now()) >= unreadyMs;
      if ((unready || this.failed >= enough) && client.reach.state === 'doubted') this.away();
      const { state } = client.reach;
      if (state === 'reached') break;
      this.waiting = new AbortController();
      await pause(clock, reachTimes[state] * (1 + random()), signal, this.waiting.signal);
      if (this.isReached) break;
    }
    this.asking = false;
  }

  private get isReached(): boolean {
    return this.options.client.reach.state === 'reached';
  }

  /** The client itself reports a success. */
  private async probe(): Promise<'answered' | 'refused' | 'unready' | 'failed'> {
    const { client, clock } = this.options;
    const late = new AbortController();
    const cancel = clock.timer(reachTimes.answer, () => {
      late.abort(new SilentError(reachTimes.answer));
    });
    const signal = AbortSignal.any([late.signal, this.ended.signal]);
    try {
      // The endpoint returns `ok` once all parts of the API server have started.
      await client.stream({ path: '/readyz', accept: '*/*', signal, alone: true }, () => undefined);
      return 'answered';
    } catch (error) {
      if (!(error instanceof ApiError)) return 'failed';
      return error.status < 500 ? 'refused' : 'unready';
    } finally {
      cancel();
    }
  }

  private logClockSkew(): void {
    const { client, log } = this.options;
    const seconds = Math.round(client.serverClock.offsetMs / 1000);
    if (Math.abs(seconds) < clockSeconds) return;
    log.warn(
      { seconds },
      'our clock differs from the API server (positive: ours is behind); correct the clock of this machine',
    );
  }

  private away(): void {
    const { client, clock, log } = this.options;
    client.reach.lost();
    this.awaySince = clock.now();
    log.warn(
      { reason: troubleOf(client.reach.error).message },
      'the Kubernetes API is unreachable; keeping the last known objects and retrying',
    );
  }
}
