// Tracks the endpoints of a pool whose requests fail, in one data thread. Endpoints without recent failures have no record.
//
//   in use ── failures in a row ─▶ ejected ── time is over ─▶ on trial ── success ─▶ in use
//                                     ▲────── one failure, for longer ───┘

import type { OutliersContent } from '#proxy/common/contract/units/balancing.ts';
import { PoolTrouble } from './trouble.ts';

interface History {
  failures: number;
  /** Describes the failures, in the plural. */
  kind: string;
  /** Recent ejections. */
  times: number;
  until: number;
  /** No request has succeeded since the last ejection. */
  suspect: boolean;
}

export class Outliers {
  /** Changes with each ejection, so that all rules of a route notice it. */
  version = 0;
  /** Shared by the same rules as the counts of failures, so that both see the same calls. */
  readonly trouble: PoolTrouble;
  private readonly histories = new Map<string, History>();

  constructor(trouble = new PoolTrouble()) {
    this.trouble = trouble;
  }

  get some(): boolean {
    return this.histories.size > 0;
  }

  isEjected(endpoint: string, now: number): boolean {
    return (this.histories.get(endpoint)?.until ?? 0) > now;
  }

  ejected(now: number): string[] {
    return this.some ? [...this.histories.keys()].filter((endpoint) => this.isEjected(endpoint, now)) : [];
  }

  isSuspect(endpoint: string): boolean {
    return this.histories.get(endpoint)?.suspect === true;
  }

  /** When the next ejection ends; infinite if there is none. */
  nextReturn(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { until } of this.histories.values()) if (until > now) next = Math.min(next, until);
    return next;
  }

  succeeded(endpoint: string, spec: OutliersContent, now: number): void {
    const history = this.histories.get(endpoint);
    if (history === undefined || history.until > now) return;
    history.failures = 0;
    history.suspect = false;
    if (history.times === 0 || now - history.until >= spec.maxMs) this.histories.delete(endpoint);
  }

  /** Returns the ejection that is due, if any. The caller decides whether the pool can afford it. */
  failed(endpoint: string, kind: string, { spec, now }: { spec: OutliersContent; now: number }): Ejection | null {
    const history = this.histories.get(endpoint) ?? { failures: 0, kind, times: 0, until: 0, suspect: false };
    if (history.until > now) return null;
    this.histories.set(endpoint, history);
    history.kind = history.failures === 0 || history.kind === kind ? kind : 'failures';
    history.failures++;
    if (!history.suspect && history.failures < spec.failures) return null;
    const times = history.times + 1;
    const reason = history.suspect
      ? `${kind} continue after an ejection`
      : `${history.failures} consecutive ${history.kind}`;
    return { endpoint, times, ms: Math.min(spec.baseMs * times, spec.maxMs), reason };
  }

  /** Forgets the endpoint's consecutive failures, because they were not its fault. */
  excuse(endpoint: string): void {
    const history = this.histories.get(endpoint);
    if (history !== undefined) history.failures = 0;
  }

  eject({ endpoint, times, ms }: Ejection, now: number): void {
    this.version++;
    this.histories.set(endpoint, { failures: 0, kind: '', times, until: now + ms, suspect: true });
  }

  /** Takes over the histories from before a change of the settings. */
  adopt(previous: Outliers): void {
    this.version++;
    for (const [endpoint, history] of previous.histories)
      this.histories.getOrInsertComputed(endpoint, () => ({ ...history }));
  }

  /** Forgets all other endpoints. */
  retain(endpoints: ReadonlySet<string>): void {
    for (const endpoint of this.histories.keys()) if (!endpoints.has(endpoint)) this.histories.delete(endpoint);
  }
}

/** An endpoint that is taken out of its pool because its requests fail. */
export interface Ejection {
  readonly endpoint: string;
  readonly ms: number;
  /** Recent ejections of the endpoint, including this one. */
  readonly times: number;
  readonly reason: string;
  /** The last failure was a timeout, so requests that are still waiting there are unlikely to get a response. */
  readonly hangs?: boolean;
}
