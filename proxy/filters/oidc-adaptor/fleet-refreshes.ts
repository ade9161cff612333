// A data thread's calls to the leading operator, by which the proxies of a fleet refresh each session once. The messages
// are described in proxy/common/contract/reports/login-refreshes.ts. Without a reply, the proxy refreshes by itself.

import { randomUUID } from 'node:crypto';
import {
  fleetLeaseMs,
  leaderReplyMs,
  type RefreshCall,
  type RefreshReply,
} from '#proxy/common/contract/reports/login-refreshes.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import { pause, resultWithin } from '#proxy/common/process/clock.ts';
import type { DataThread, ThreadDeps } from '#proxy/pipeline/data-thread.ts';
import { leaseMs } from './refresh-table.ts';

export type FleetSession = Pick<RefreshCall, 'namespace' | 'digest'>;

/** The sealed outcome of a refresh, and how long it may still be used. */
export interface RefreshRecord {
  readonly record: string;
  readonly ms: number;
}

const firstPollMs = 25;
const maxPollMs = 200;
const renewMs = fleetLeaseMs / 5;
/**
 * How many missing replies a thread ignores once the leader has said that another proxy is refreshing. A second refresh
 * would then probably end the session, and a reply also goes missing if this thread or its machine has paused.
 */
const toleratedSilences = 3;

export class FleetRefreshes {
  private readonly deps: ThreadDeps;
  private readonly waiting = new Map<string, (reply: RefreshReply) => void>();

  constructor({ deps, answers }: DataThread) {
    this.deps = deps;
    answers['refreshReply'] = (reply: RefreshReply) => this.waiting.get(reply.id)?.(reply);
  }

  /**
   * Waits while another proxy refreshes the session, and returns its record. Otherwise the caller must refresh: with the
   * lease after `claimed`, and without it after `noLeader`.
   */
  async claim(session: FleetSession): Promise<RefreshRecord | 'claimed' | 'noLeader'> {
    const deadline = this.deps.now() + leaseMs;
    let silencesLeft = 0;
    for (let polls = 0; this.deps.now() < deadline; polls++) {
      const reply = await this.ask(session);
      if (reply === null && silencesLeft-- > 0) continue;
      if (reply === null) break;
      if (reply.state === 'finished') return reply;
      if (reply.state !== 'running') return reply.state;
      silencesLeft = toleratedSilences;
      await pause(this.deps, backOff(firstPollMs, maxPollMs, polls));
    }
    return 'noLeader';
  }

  /** Makes other proxies wait until `refresh` has ended. */
  async holdLease<T>(session: FleetSession, refresh: Promise<T>): Promise<T> {
    const renew = (): void => {
      this.send({ action: 'renew', ...session });
      cancel = this.deps.timer(renewMs, renew);
    };
    let cancel = this.deps.timer(renewMs, renew);
    return refresh.finally(() => cancel());
  }

  finish(session: FleetSession, { record, ms }: RefreshRecord): void {
    this.send({ action: 'finish', ...session, record, ms });
  }

  private async ask(session: FleetSession): Promise<RefreshReply | null> {
    if (this.deps.sendToMain === undefined) return null;
    const id = randomUUID();
    const reply = new Promise<RefreshReply>((resolve) => this.waiting.set(id, resolve));
    this.send({ action: 'claim', ...session, id });
    return resultWithin(leaderReplyMs, reply, this.deps.timer).finally(() => this.waiting.delete(id));
  }

  private send(call: RefreshCall): void {
    this.deps.sendToMain?.('refreshCall', call);
  }
}
