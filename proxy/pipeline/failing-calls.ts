// Names the servers that a filter depends on and cannot use, such as the issuer of a login, for `status` and `top`.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import type { BackgroundFetch } from './background.ts';
import { RecentStates } from './recent-states.ts';

const kind = 'dependency';
const keepMs = 60_000;

export class FailingCalls {
  private readonly filter: string;
  private readonly recent: RecentStates;
  private readonly fetches: [url: string, BackgroundFetch<unknown>][] = [];

  constructor(filter: string, now: () => number) {
    this.filter = filter;
    this.recent = new RecentStates(kind, keepMs, now);
  }

  /** For a call that a request has caused. */
  note(url: string, error: unknown): void {
    this.recent.note(this.eventOf(url, error));
  }

  /** A background fetch is retried without requests, so its state lasts until it succeeds. */
  watch(url: string, fetch: BackgroundFetch<unknown>): void {
    this.fetches.push([url, fetch]);
  }

  *states(): Generator<LiveState> {
    yield* this.recent.states();
    for (const [url, { isFailing, lastError }] of this.fetches) {
      if (isFailing) yield { kind, degraded: true, ...this.eventOf(url, lastError) };
    }
  }

  /** The rest of a URL may hold credentials. */
  private eventOf(url: string, error: unknown): Pick<LiveState, 'subject' | 'state' | 'reason'> {
    const host = URL.parse(url)?.host;
    const subject = `${host ? `server ${host}` : 'a server'} of filter ${this.filter}`;
    return { subject, state: 'failing', reason: withoutSecrets(messageOf(error)) };
  }
}
