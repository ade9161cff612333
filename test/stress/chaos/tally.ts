// Counters for each kind of client in a chaos run, and the request rate that all clients share.

import { setTimeout as sleep } from 'node:timers/promises';

export interface Tally {
  sent: number;
  ok: number;
  reset: number;
  wrong: number;
  /** The first few faults, to help diagnose a failed run. */
  readonly faults: string[];
}

export function newTally(): Tally {
  return { sent: 0, ok: 0, reset: 0, wrong: 0, faults: [] };
}

/** `attempt` returns null on success, or else what was wrong. It throws when the connection was cut. */
export async function one(
  tally: Tally,
  forgiving: () => boolean,
  attempt: () => Promise<string | null>,
): Promise<void> {
  const forgivenBefore = forgiving();
  let outcome: 'ok' | 'reset' | 'wrong' = 'ok';
  let text = '';
  try {
    const fault = await attempt();
    if (fault !== null) [outcome, text] = ['wrong', fault];
  } catch (error) {
    [outcome, text] = ['reset', String(error)];
  }
  if (outcome === 'reset' && (forgivenBefore || forgiving())) return;
  tally.sent++;
  if (outcome === 'ok') tally.ok++;
  else note(tally, outcome, text);
}

export function note(tally: Tally, outcome: 'reset' | 'wrong', text: string): void {
  tally[outcome]++;
  if (tally.faults.length < 10) tally.faults.push(`${new Date().toISOString()} ${outcome}: ${text}`);
}

/** Limits all clients together to this many requests per second. Unused slots are not saved up. */
export class Pace {
  private readonly gapMs: number;
  private readonly signal: AbortSignal;
  private next = 0;

  constructor(perSecond: number, signal: AbortSignal) {
    this.gapMs = 1000 / perSecond;
    this.signal = signal;
  }

  /** False when the run is over. */
  async turn(): Promise<boolean> {
    const now = performance.now();
    this.next = Math.max(now, this.next + this.gapMs);
    return this.pause(this.next - now);
  }

  /** False when the run is over. */
  async pause(ms: number): Promise<boolean> {
    if (this.signal.aborted) return false;
    await sleep(ms, undefined, { signal: this.signal }).catch(() => {});
    return !this.signal.aborted;
  }

  /** Resolves when the run is over. */
  get ended(): Promise<void> {
    return new Promise((resolve) => {
      if (this.signal.aborted) resolve();
      else this.signal.addEventListener('abort', () => resolve(), { once: true });
    });
  }

  get over(): boolean {
    return this.signal.aborted;
  }
}
