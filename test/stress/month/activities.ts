// Counts everything that clients and administrators do in an ordinary month. A failure is recorded, and the run goes on.

import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { newTally, one, Pace, type Tally } from '../chaos/tally.ts';

/** How long anybody waits for a response, or for a change to take effect. */
export const patienceMs = 60_000;
/** What the manual calls "at once" may take this long to reach a proxy that is busy with a burst. */
export const changeSeconds = 5;

export class Activities {
  /** `least` is the number of successes that proves that the activity has taken place. */
  readonly all = new Map<string, Tally & { readonly least: number }>();
  /** Aborted when the month is over. Activities then finish what they have begun. */
  readonly signal: AbortSignal;
  readonly minutes: number;
  private readonly timeline: string;

  constructor(dir: string, minutes: number) {
    this.timeline = path.join(dir, 'timeline.log');
    this.minutes = minutes;
    this.signal = AbortSignal.timeout(minutes * 60_000);
  }

  tally(name: string, leastPerMinute: number): Tally {
    return this.all.getOrInsertComputed(name, () => ({
      ...newTally(),
      least: Math.ceil(leastPerMinute * this.minutes),
    }));
  }

  /** Runs `action` every so many seconds, but never twice at once. A slow machine must manage half of the rounds. */
  async repeat(name: string, seconds: number, action: (round: number) => Promise<unknown>): Promise<void> {
    const tally = this.tally(name, 30 / seconds);
    const pace = new Pace(1 / seconds, this.signal);
    const isRare = seconds >= 2;
    await pace.pause(Math.random() * Math.min(seconds, 5) * 1000);
    for (let round = 1; await pace.turn(); round++) {
      if (isRare) this.note(`${name}: round ${round}`);
      await this.attempt(tally, () => action(round));
    }
  }

  /** `action` throws if anything is wrong. */
  attempt(tally: Tally, action: () => Promise<unknown>): Promise<void> {
    const failed = (error: unknown): string => {
      this.note(`FAILED: ${String(error)}`);
      return String(error);
    };
    return one(
      tally,
      () => false,
      () => action().then(() => null, failed),
    );
  }

  /** The timeline shows what else was going on at the time of a failure. */
  note(text: string): void {
    appendFileSync(this.timeline, `${new Date().toISOString()} ${text}\n`);
  }
}

export function eventually(what: string, holds: () => Promise<boolean>): Promise<void> {
  return within(patienceMs / 1000, what, holds);
}

/** Polls rarely, because every check costs the gateway a request. */
export async function within(seconds: number, what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + seconds * 1000;
  do {
    await sleep(500);
    if (await holds()) return;
  } while (performance.now() < end);
  throw new Error(`waited ${seconds} s until ${what}`);
}

export function demandEqual<Value extends number | string>(what: string, found: Value, wanted: Value): void {
  if (found !== wanted) throw new Error(`${what}: ${String(found).slice(0, 200)} instead of ${wanted}`);
}
